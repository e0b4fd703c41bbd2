"""What each release has stored, and the tests that open it with today's code and no git history.

images/ has one archive for each release, written by that release's own firmware, raftctl and
client. Never edit an image or make it again. Its folders:

- node/: a project with one `raftctl node`: its folder after `kill -9`, cluster.toml, secrets.toml
  and a credential. In 0.3.0, mending.flash is that log with a journal: the power failed in the
  repair of a flipped bit, just after the target was erased.
- library/, since 0.4.0: a script with `Node.from_addresses`, and its log's folder after `kill -9`.
- program/, only in 0.9.0: the same without `device`, and so with the pointer to its log.
- boards/: a project with the whole flash of a virtual ESP32 after a power cut: files, log and NVS.
  0.5.0 has three boards. export.json is their export, and kept-time.json the blob `time` after an
  orderly stop.
- joining/, only in 0.6.0: logs and NVS of three simulated boards. The third has joined the
  founding, but has no entry yet.
- loads/, since 0.9.0: a project with the log and NVS of a simulated board. Two overruns have
  stopped one job, and another has got its proof back. Since 0.10.0 a third had its first overrun
  over an hour ago.

Each log in the first four has the values of contents.py, two locks, a counter, a key that expires
and a client's session, once in its snapshot and once in the entries after it. seen.json has what
the release's own tools read at the end.

The boards run as much of the app in contents.py as their release can. Its schedule `feed` has run
once and is paused, like the job `fan`, and a run of `water` is under way. Boards have PSRAM from
0.3.0 on. Those of 0.1.0-546fdb9 and 0.6.0 were also updated over the network.

formats.py says which images have each format of design/storage.md, and `@opens` marks its tests.
test_formats.py fails if a format lacks either.

At a release, let freeze.py store any new format, and run `python -m tests.stored.freeze VERSION`.
Then add the release to RELEASES in images.py, and the format to formats.py, with a test.
"""
