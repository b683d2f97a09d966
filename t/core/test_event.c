/*
 * test_event.c
 *	  Event logs become equal whatever the order of the reports, stay within their bound,
 *	  and survive in a file.
 */
#include "hostile.h"

#include "p2p_event.h"

#define NODES 3

static P2pEventLog logs[NODES];
static uint8_t memory[P2P_EVENT_FILE_MAX_SIZE];

static P2pEventFate
report(P2pEventLog *log, uint64_t number, int64_t at, char reporter)
{
	P2pEvent event = {number * 0x9e3779b97f4a7c15, at, 7, "lost", "c", {reporter}, "text"};

	return p2p_events_add(log, &event);
}

/* One exchange. Adds the events that were sent to *sent, and returns whether more are due. */
static bool
exchange(P2pEventLog *from, P2pEventLog *to, P2pEventRange *had, int *sent)
{
	P2pWriter w;
	P2pReader r;

	p2p_writer_init(&w, memory, P2P_EVENTS_BLOCK_SIZE);
	*had = p2p_events_send(from, *had, &w);
	assert_false(w.overflow);
	for (p2p_reader_init(&r, w.data, w.length); p2p_reader_left(&r) > 0; (*sent)++)
	{
		P2pEvent event;

		p2p_get_event(&r, &event);
		assert_false(r.bad);
		(void) p2p_events_add(to, &event);
	}
	return p2p_events_confirm(from, had, to->digest);
}

/* Open the links of the chain 0 - 1 - 2, and exchange until nothing is due. Counts the events. */
static int
settle(void)
{
	static const int links[][2] = {{0, 1}, {1, 0}, {1, 2}, {2, 1}};
	P2pEventRange had[4];
	int sent = 0;

	for (int i = 0; i < 4; i++)
		had[i] = (P2pEventRange) {logs[links[i][0]].serial, logs[links[i][0]].serial};
	for (int quiet = 0, i = 0; quiet < 8; i = (i + 1) % 4)
	{
		P2pEventLog *from = &logs[links[i][0]];
		P2pEventLog *to = &logs[links[i][1]];

		quiet++;
		if (!p2p_events_confirm(from, &had[i], to->digest))
			continue;
		(void) exchange(from, to, &had[i], &sent);
		quiet = 0;
	}
	return sent;
}

static void
assert_same_events(const P2pEventLog *a, const P2pEventLog *b)
{
	assert_int_equal(a->n, b->n);
	assert_true(a->digest == b->digest);
	for (uint32_t i = 0; i < a->n; i++)
	{
		const P2pEvent *event = &a->entries[i].event;
		uint32_t k = 0;

		while (k < b->n && b->entries[k].event.key != event->key)
			k++;
		assert_true(k < b->n && b->entries[k].event.at == event->at);
		assert_string_equal(b->entries[k].event.reporter, event->reporter);
	}
}

static void
test_event_earliest_report_stays_with_its_id(void **unused)
{
	(void) unused;
	memset(logs, 0, sizeof(logs));
	assert_int_equal(report(logs, 1, 50, 'a'), P2P_EVENT_NEW);
	assert_int_equal(report(logs, 2, 60, 'a'), P2P_EVENT_NEW);
	assert_int_equal(report(logs, 1, 51, 'b'), P2P_EVENT_IGNORED);
	assert_int_equal(report(logs, 1, 49, 'c'), P2P_EVENT_REPLACED);
	assert_int_equal(logs->n, 2);
	assert_int_equal(logs->entries[1].id, 1);
	assert_string_equal(logs->entries[1].event.reporter, "c");
}

static void
test_event_full_log_drops_the_oldest(void **unused)
{
	(void) unused;
	memset(logs, 0, sizeof(logs));
	for (uint32_t i = P2P_MAX_EVENTS; i > 0; i--)
		assert_int_equal(report(logs, i, i, 'a'), P2P_EVENT_NEW);
	assert_int_equal(report(logs, 5000, 5000, 'a'), P2P_EVENT_NEW);
	assert_int_equal(logs->n, P2P_MAX_EVENTS);
	assert_int_equal(report(logs, 1, 1, 'a'), P2P_EVENT_IGNORED); /* and it does not return */
	assert_int_equal(report(logs, 2, 1, 'b'), P2P_EVENT_REPLACED);
}

static void
test_event_logs_become_equal_and_then_cheap(void **unused)
{
	uint64_t random = hostile_seed();

	(void) unused;
	memset(logs, 0, sizeof(logs));
	for (int i = 0; i < 2 * P2P_MAX_EVENTS; i++)
	{
		uint32_t node = hostile_below(&random, NODES);
		uint32_t number = 1 + hostile_below(&random, 2 * P2P_MAX_EVENTS);

		(void) report(&logs[node], number, 10 * number + hostile_below(&random, 3), "abc"[node]);
	}
	(void) settle();
	assert_int_equal(logs->n, P2P_MAX_EVENTS);
	assert_same_events(&logs[0], &logs[1]);
	assert_same_events(&logs[0], &logs[2]);

	assert_int_equal(settle(), 0);
	(void) report(&logs[0], 9999, 99990, 'a');
	assert_true(settle() <= 4 * P2P_EVENTS_AT_ONCE);
	assert_same_events(&logs[0], &logs[2]);
}

static void
read_damaged(const uint8_t *bytes, size_t length, void *context)
{
	P2pReader r;

	(void) context;
	p2p_reader_init(&r, bytes, length);
	assert_int_equal(p2p_get_event_file(&r, &logs[1]), P2P_CORRUPT);
	assert_int_equal(logs[1].n, 0);
}

static void
test_event_file_round_trips_and_shows_damage(void **unused)
{
	P2pEvent largest = {0};
	P2pWriter w;
	P2pReader r;

	(void) unused;
	memset(logs, 0, sizeof(logs));
	memset(largest.kind, 'k', sizeof(largest.kind) - 1);
	memset(largest.node, 'n', sizeof(largest.node) - 1);
	memset(largest.reporter, 'r', sizeof(largest.reporter) - 1);
	memset(largest.message, 'm', sizeof(largest.message) - 1);
	for (largest.key = 0; largest.key <= P2P_MAX_EVENTS; largest.key++)
		(void) p2p_events_add(logs, &largest);
	p2p_writer_init(&w, memory, sizeof(memory));
	p2p_put_event_file(&w, logs);
	assert_false(w.overflow);
	assert_int_equal(w.length, P2P_EVENT_FILE_MAX_SIZE);
	p2p_reader_init(&r, w.data, w.length);
	assert_int_equal(p2p_get_event_file(&r, &logs[1]), P2P_OK);
	assert_same_events(&logs[0], &logs[1]);
	assert_int_equal(logs[1].serial, P2P_MAX_EVENTS + 1);
	assert_int_equal(logs[1].entries[0].id, 2);

	logs->n = 1;
	p2p_writer_init(&w, memory, sizeof(memory));
	p2p_put_event_file(&w, logs);
	hostile_truncate(w.data, w.length, read_damaged, NULL);
	w.data[w.length / 2] ^= 1;
	read_damaged(w.data, w.length, NULL);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_event_earliest_report_stays_with_its_id),
		cmocka_unit_test(test_event_full_log_drops_the_oldest),
		cmocka_unit_test(test_event_logs_become_equal_and_then_cheap),
		cmocka_unit_test(test_event_file_round_trips_and_shows_damage),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
