"""A claim on an empty queue waits as long as it is asked to, so valid waits are shortened.

A fixed parameter would also replace the invalid values, which the node has to refuse.
"""

import re

import schemathesis


def is_valid(text, schema):
    if "pattern" in schema:
        return re.fullmatch(schema["pattern"], text, re.ASCII) is not None
    return text.isascii() and text.isdigit() and int(text) <= schema["maximum"]


@schemathesis.hook
def before_call(context, case, kwargs):
    if case.operation.definition.raw["operationId"] != "claimJobs":
        return
    for name, short in (("wait", "10ms"), ("waitMs", 10)):
        value = (case.query or {}).get(name)
        # In a URL, a list of one value is that value.
        if isinstance(value, list) and len(value) == 1:
            value = value[0]
        if is_valid(str(value), case.operation.query.get(name).definition["schema"]):
            case.query[name] = short
