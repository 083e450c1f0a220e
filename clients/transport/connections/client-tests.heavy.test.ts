/** Runs the tests of the client again on its own connections, in a process of their own. */
import "../../testing/use-sockets.ts";
import "../../calls/listing.test.ts";
import "../../calls/lock.test.ts";
import "../../calls/transaction.test.ts";
import "../../calls/watch.test.ts";
import "../../kv-client.test.ts";
import "../call-slots.slow.test.ts";
import "../cluster-survey.test.ts";
import "../discovery.test.ts";
import "../exactly-once.test.ts";
import "../patience.test.ts";
import "../session.test.ts";
import "../strangers.test.ts";
