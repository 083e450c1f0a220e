"""Uses the pipelines and the client filters of redis-py at each node whose port is given."""
import sys

import redis

for port in sys.argv[1:]:
    client = redis.Redis(port=int(port), decode_responses=True)
    _, keys = client.pipeline().set("python", 1).keys("py*").execute()
    settings, _ = client.pipeline().config_get("maxmemory").script_load("return 1").execute()
    assert settings == client.config_get("maxmemory")
    subscriber = client.pubsub()
    subscriber.subscribe("news")
    subscriber.get_message(timeout=None)
    by_type = client.client_list("pubsub")
    by_id = client.client_list(client_id=[str(client.client_id())])
    print(*keys, len(by_type), len(by_id), client.client_kill_filter(_type="pubsub"))
