"""Fills the cache of Django, and keeps sessions in another database, until its input ends.

Prints the number of pages after each hundred, and at the end whether every session is still there.
Only a lost node is a reason to try again: any other refusal, such as OOM, ends the program.
"""
import select
import sys
import time
import django
from django.conf import settings
from django.core.cache import caches
from redis.exceptions import ConnectionError, RedisError, TimeoutError

ports = sys.argv[1:]
backend = "django.core.cache.backends.redis.RedisCache"
settings.configure(
    SECRET_KEY="test",
    CACHES={
        f"{name} {port}": {"BACKEND": backend, "LOCATION": f"redis://127.0.0.1:{port}/{database}"}
        for name, database in [("pages", 1), ("sessions", 2)]
        for port in ports
    }
    | {"default": {"BACKEND": "django.core.cache.backends.dummy.DummyCache"}},
)
django.setup()
UNAVAILABLE = ("outcome unknown", "no leader", "overloaded", "starting", "have connected yet")


def at_any_node(name, first, use):
    for attempt in range(first, first + 1000):
        try:
            return use(caches[f"{name} {ports[attempt % len(ports)]}"])
        except (ConnectionError, TimeoutError):
            pass
        except RedisError as error:
            if not any(text in str(error) for text in UNAVAILABLE):
                raise
        time.sleep(0.05)
    raise RuntimeError("no node answers")


rounds = 0
while not select.select([sys.stdin], [], [], 0)[0]:
    rounds += 1
    pages = {f"page:{rounds}:{number}": "x" * 2000 for number in range(20)}
    at_any_node("pages", rounds, lambda cache: cache.get_many(pages))
    at_any_node("pages", rounds, lambda cache: cache.set_many(pages, 3600))
    at_any_node("pages", rounds, lambda cache: cache.set(f"menu:{rounds}", "x" * 2000, 3600))
    at_any_node("sessions", rounds, lambda cache: cache.set(f"session:{rounds}", rounds, 3600))
    if rounds % 5 == 0:
        print(20 * rounds, flush=True)

names = [f"session:{number + 1}" for number in range(rounds)]
found = at_any_node("sessions", 0, lambda cache: cache.get_many(names))
print("all sessions" if len(found) == rounds else f"{rounds - len(found)} sessions are lost")
