"""Handles failures: restarting tasks, the watchdog, counting crashes, safe mode and stopping."""
