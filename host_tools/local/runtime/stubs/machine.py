"""Stands in for the module `machine` of a board."""

from host_tools.local.runtime import process as _process
from host_tools.virtual.hardware import machine_module as _model

globals().update(_model.attributes(_process.chip()))
