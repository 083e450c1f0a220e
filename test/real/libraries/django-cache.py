"""Uses the cache of Django on Redis, at each of the given ports."""
import sys
import django
from django.conf import settings
from django.core.cache import caches

ports = sys.argv[1:]
backend = "django_redis.cache.RedisCache"
settings.configure(
    CACHES={
        name: {"BACKEND": backend, "LOCATION": f"redis://127.0.0.1:{port}/1"}
        for name, port in [("default", ports[0]), *((port, port) for port in ports)]
    }
    | {
        "own": {
            "BACKEND": "django.core.cache.backends.redis.RedisCache",
            "LOCATION": f"redis://127.0.0.1:{ports[1]}/2",
        }
    }
)
django.setup()
for port in ports:
    cache = caches[port]
    cache.set("visits", 1, timeout=600)
    with cache.lock("visits-lock", timeout=60):
        cache.incr("visits", 2)
    cache.set_many({"a": [1], "b": {"two": 2}})
    cache.delete_pattern("a*")
    # Django's own backend clears its cache with FLUSHDB, which must leave the other one alone.
    caches["own"].set("visits", 7)
    assert caches["own"].incr("visits") == 8
    caches["own"].clear()
    assert caches["own"].get("visits") is None
    print(cache.get("visits"), cache.get_many(["a", "b"]), cache.ttl("visits") > 500)
