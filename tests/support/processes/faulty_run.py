"""host_tools/local/runtime/run.py, with the faults that the environment asks for; portable.

    <interpreter> /.../tests/support/processes/faulty_run.py STATE LOCK_FD <interpreter>

See fault_injection.py and clock_and_routing.py.
"""

import sys


def main():
    here = __file__[: __file__.rindex("/")]
    project = here[: here.rindex("/tests/")]
    sys.path[:] = [path for path in sys.path if path != here] + [project]
    from host_tools.virtual import habits
    from tests.support.portable import clock_and_routing, fault_injection

    apply = habits.apply

    def apply_with_faults():
        # At this point the firmware can be imported, and nothing of the node is yet.
        fault_injection.apply()
        clock_and_routing.apply()
        apply()

    habits.apply = apply_with_faults
    run = project + "/host_tools/local/runtime/run.py"
    with open(run) as f:
        code = compile(f.read(), run, "exec")
    exec(code, {"__name__": "__main__", "__file__": run})


main()
