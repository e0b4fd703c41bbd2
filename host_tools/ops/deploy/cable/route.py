"""The route to a board on USB."""

from collections.abc import Mapping
from functools import partial
from typing import Any

from host_tools.device import usb
from host_tools.device.detect import Facts
from host_tools.device.flashing import Report
from host_tools.device.repl import Repl
from host_tools.ops.deploy import measure
from host_tools.ops.deploy.cable import cable, install, survey
from host_tools.ops.deploy.checks import output_survey
from host_tools.ops.deploy.job import Job
from host_tools.ops.deploy.outcome import Deployed
from host_tools.ops.deploy.route import Route, Turn


class CableRoute(Route):
    """It also gets the jobs of boards that weren't found, which `survey` reports."""

    def survey(self, job: Job) -> None:
        survey.survey(job, self._secrets, self._options)

    def prepare(self, job: Job, report: Report) -> None:
        if job.is_prepared:
            return
        install.take_over(job, self._options.is_flashing)
        if self._options.is_flashing:
            check = partial(self._old_boards.check_stopped, job)
            install.install(job, self._options.force, self._options.baud, report, check)

    def deploy(self, job: Job, turn: Turn) -> Deployed:
        def refit(repl: Repl, facts: Facts) -> Mapping[str, Any]:
            self._old_boards.check_stopped(job, repl)
            turn.on_stopped()
            if self._guarded_outputs(job):
                self._check_levels(job, output_survey.recorded(repl))
            measure.measure(repl, facts, job.cluster, job.member, self._options.force)
            job.config = self._config(job)
            return job.config

        done = cable.deploy(
            job.port, job.config, job.member.mac, job.firmware_mark, turn.report, job.cluster,
            turn.is_led, self._options.force, refit, turn.excused(),
        )  # fmt: skip
        job.port = usb.current(job.port)
        return done
