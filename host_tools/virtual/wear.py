"""What an ESP32 uses up when a call is repeated (design/esp32.md), for all imitated boards."""

NVS_HANDLE_BYTES = 48  # of ESP-IDF's heap, for each `esp32.NVS()` since the last hard reset
TIMER_STARTS = 254  # calls of `init` on timers 0 and 2, at which the clock of 1.26 to 1.28 stops
