"""What a run of pytest needs: its tiers, its budget, its network and planted faults."""
