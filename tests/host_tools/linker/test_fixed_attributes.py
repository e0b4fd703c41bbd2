"""The linker replaces an attribute that only ever has one constant value."""

JOB = """
class Job:
    helper = None
    {more}
    def work(self):
        if self.helper:
            print("helped")
        print("worked")

    def take(self, helper):
        self.helper = helper

job = Job()
{use}
job.work()
"""


def test_a_default_that_nothing_changes_takes_its_branches_along(same):
    assert "helped" not in same("worked", main=JOB.format(more="", use=""))


def test_an_attribute_that_is_assigned_stays(same):
    same("helped worked", main=JOB.format(more="", use="job.take(1)"))


def test_an_attribute_with_two_constants_stays(same):
    same("helped worked", main=JOB.format(more="", use="job.helper = 1"))


def test_an_attribute_that_is_set_by_a_text_stays(same):
    same("helped worked", main=JOB.format(more="", use="setattr(job, 'helper', 1)"))


def test_a_receiver_with_an_effect_is_evaluated(same):
    use = "def made():\n    print('made')\n    return job\nprint(made().helper)"

    same("made None worked", main=JOB.format(more="", use=use))


def test_a_generator_stays_one(same):
    more = "def steps(self):\n        if self.helper:\n            yield 1"

    same("[] worked", main=JOB.format(more=more, use="print(list(job.steps()))"))
