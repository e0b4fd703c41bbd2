"""`raftctl bridge`: joins a cluster to an MQTT broker and to Home Assistant."""
