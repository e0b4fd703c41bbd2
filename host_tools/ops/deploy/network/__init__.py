"""Deploys over Wi-Fi, where a board tries each version and can roll it back."""
