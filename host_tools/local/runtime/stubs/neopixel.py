"""Stands in for the module `neopixel` of a board."""

from host_tools.local.runtime import process as _process
from host_tools.virtual.hardware import drivers as _model

globals().update(_process.chip().bound(_model.NeoPixel))
