"""Shortens two kinds of valid parameters.

A fixed parameter would also replace the invalid values, which the node has to refuse.
"""

import re

import schemathesis

URL_BYTES_MAX = 8192


def is_valid(text, schema):
    if "pattern" in schema:
        return re.fullmatch(schema["pattern"], text, re.ASCII) is not None
    return text.isascii() and text.isdigit() and int(text) <= schema["maximum"]


def shorten_waits(case):
    """A claim on an empty queue waits as long as it is asked to."""
    for name, short in (("wait", "10ms"), ("waitMs", 10)):
        value = (case.query or {}).get(name)
        # In a URL, a list of one value is that value.
        if isinstance(value, list) and len(value) == 1:
            value = value[0]
        if is_valid(str(value), case.operation.query.get(name).definition["schema"]):
            case.query[name] = short


def shortened(value, schema):
    if isinstance(value, list):
        return [shortened(item, schema.get("items", schema)) for item in value]
    if isinstance(value, str) and URL_BYTES_MAX < len(value) <= schema.get("maxLength", 0):
        return value[:100]
    return value


def shorten_keys(case):
    """The longest keys fit only into a tunnel. In a URL, their 414 would hide every other answer."""
    for name, value in (case.query or {}).items():
        parameter = case.operation.query.get(name)
        if parameter is not None:
            case.query[name] = shortened(value, parameter.definition["schema"])


@schemathesis.hook
def before_call(context, case, kwargs):
    shorten_keys(case)
    if case.operation.definition.raw["operationId"] == "claimJobs":
        shorten_waits(case)
