"""Stands in for the module `network` of a board."""

from host_tools.local.runtime import process as _process
from host_tools.virtual.hardware import network_module as _model

globals().update(_model.attributes(_process.chip()))
