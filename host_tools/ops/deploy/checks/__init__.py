"""What a deployment refuses or warns of before a board is changed."""
