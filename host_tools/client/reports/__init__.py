"""What boards report about themselves and their jobs. Nothing here does input or output."""
