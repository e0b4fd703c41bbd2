"""This project, PySyncObj and etcd under the same load: `make bench ARGS=comparison`.

Each system runs three nodes on loopback, with their data on the disk that holds `build/`. All have
heartbeats of 50 ms and election timeouts of 250 to 500 ms. That is longer than this project's
default, because etcd requires at least five heartbeats. One asyncio process writes values of 56
bytes to 100 keys, directly to the leader.

- Latency: 2,000 writes, one at a time, after a warm-up.
- Writes a second: 12,800 writes by 64 tasks, each with one write in flight.
- Memory: the resident set of the largest node after those writes.
- Failover: from `kill -9` of the leader to the next acknowledged write. The node restarts and
  catches up before the next kill. This project's client finds the new leader by itself. For the
  other two, the benchmark sends a new write to both survivors every 20 ms and takes the first
  acknowledgement, which favours them.

PySyncObj runs without batching, which would delay each write until a heartbeat, checks its timers
every 10 ms and reconnects after 100 ms. It has no client for other processes, so the benchmark adds
one UDP datagram each way. etcd runs with pre-vote, and is reached by aetcd over gRPC, one
connection per node.
"""
