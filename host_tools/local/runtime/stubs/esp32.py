"""Stands in for the module `esp32` of a board."""

from host_tools.local.runtime import process as _process
from host_tools.virtual.hardware import esp32_module as _model

globals().update(_model.attributes(_process.chip()))
