"""The version of the whole project. package.json and client.json repeat it, for mip."""

VERSION = "0.2.0"
