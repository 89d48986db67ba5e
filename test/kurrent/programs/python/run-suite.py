"""Runs unittest, and writes a report in Jest's format. Usage: run-suite.py REPORT NAME..."""
import json, signal, sys, unittest

SECONDS_MAX = 60  # For each test: one that waits for an event would wait forever.
names = []


class Result(unittest.TestResult):
    def startTest(self, test):
        super().startTest(test)
        names.append(test.id())
        signal.alarm(SECONDS_MAX)


def time_out(*_):
    raise TimeoutError(f"the test took more than {SECONDS_MAX} s")


signal.signal(signal.SIGALRM, time_out)
result = Result()
result.buffer = True
unittest.defaultTestLoader.loadTestsFromNames(sys.argv[2:]).run(result)
signal.alarm(0)
outcomes = {name: ("passed", "") for name in names}
outcomes |= {test.id(): ("skipped", reason) for test, reason in result.skipped}
outcomes |= {test.id(): ("failed", trace) for test, trace in result.errors + result.failures}
rows = [{"fullName": name, "status": status, "failureMessages": [text]} for name, (status, text) in outcomes.items()]
with open(sys.argv[1], "w") as report:
    json.dump({"testResults": [{"assertionResults": rows}]}, report)
