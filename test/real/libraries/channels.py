"""Subscribes at the first port and publishes at the second, with redis-py."""
import sys, redis
here, there = (redis.Redis(port=int(port), decode_responses=True) for port in sys.argv[1:3])
with here.pubsub() as channels:
    channels.subscribe("news")
    channels.psubscribe("al*")
    for confirmed in ("subscribe", "psubscribe"):
        assert channels.get_message(timeout=5)["type"] == confirmed
    print(there.publish("news", "hello"), there.publish("alerts", "fire"))
    print(*(m["type"] + ":" + m["data"] for m in (channels.get_message(timeout=5), channels.get_message(timeout=5))))
    print(there.pubsub_numsub("news"), there.pubsub_channels(), there.pubsub_numpat())
