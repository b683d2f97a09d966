/*
 * test_locks.c
 *	  Advisory locks: orders of events and limits that the histories of contrib/sim/locks rarely
 *	  reach.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "p2p_lock_grants.h"
#include "p2p_locks.h"

enum
{
	PEER = 1
};

/* A node with one other member, and the last message that it has sent. */
static struct
{
	P2pLocks locks;
	bool is_held;
	P2pLockCommits commits;
	int ngrants;
	P2pLockMessage sent;
} node;

static bool
is_held(void *, const P2pLockWish *)
{
	return node.is_held;
}

static P2pLockCommits
commits(void *)
{
	return node.commits;
}

static P2pLockProgress
progress(void *, int)
{
	return (P2pLockProgress) {0};
}

static void
message_send(void *, int, const P2pLockMessage *message)
{
	node.sent = *message;
	node.ngrants += message->kind == P2P_LOCK_GRANT;
}

static void
wake(void *, P2pLockRequest *)
{
}

static const P2pLockServer server = {NULL, 1, 1000, is_held, commits, progress, message_send, wake};

static int
node_start(void **)
{
	node = (typeof(node)) {0};
	p2p_locks_member_set(&node.locks, &server, PEER,
						 (P2pLockMemberFacts) {.is_present = true, .is_alive = true});
	return 0;
}

static void
ask_hear(uint64_t key)
{
	p2p_locks_hear(&node.locks, &server, PEER,
				   &(P2pLockMessage) {.kind = P2P_LOCK_ASK, .wish = {.key = {key}, .since = 1}});
}

/* The member has granted our request, and then asks itself, with an earlier clock. */
static void
test_locks_grant_includes_a_holder_that_has_come_and_gone(void **)
{
	P2pLockRequest request = {.wish = {.key = {7}, .since = 2}};

	p2p_lock_enter(&node.locks, &request);
	p2p_lock_ask(&node.locks, &server, &request);
	node.sent.kind = P2P_LOCK_GRANT;
	p2p_locks_hear(&node.locks, &server, PEER, &node.sent);
	node.commits.committed = 1;
	ask_hear(7);

	p2p_lock_take(&node.locks, &request);
	node.commits = (P2pLockCommits) {.committed = 2, .captured = 1, .seq = 1};
	assert_true(p2p_lock_grants_step(&node.locks, &server));
	assert_int_equal(node.ngrants, 0);

	node.commits = (P2pLockCommits) {.committed = 3, .captured = 2, .seq = 2};
	ask_hear(7);
	assert_int_equal(node.ngrants, 1);
	assert_int_equal(node.sent.seq, 2);
}

static void
test_locks_an_ask_beyond_the_limit_is_granted_when_it_is_repeated(void **)
{
	node.is_held = true;
	for (uint64_t key = 0; key <= P2P_LOCK_MAX_OWED; key++)
		ask_hear(key);
	node.is_held = false;
	assert_false(p2p_lock_grants_step(&node.locks, &server));
	assert_int_equal(node.ngrants, P2P_LOCK_MAX_OWED);
	ask_hear(P2P_LOCK_MAX_OWED);
	assert_int_equal(node.ngrants, P2P_LOCK_MAX_OWED + 1);
}

static void
test_locks_a_joining_member_is_awaited_once_it_has_asked(void **)
{
	P2pLockRequest request = {.wish = {.key = {7}, .since = 2}};
	int member;

	p2p_locks_member_set(&node.locks, &server, PEER, (P2pLockMemberFacts) {true, true, true, true});
	p2p_lock_enter(&node.locks, &request);
	p2p_lock_ask(&node.locks, &server, &request);
	assert_int_equal(p2p_lock_look(&node.locks, &server, &request, &member), P2P_WAIT_NONE);
	ask_hear(8);
	assert_int_equal(p2p_lock_look(&node.locks, &server, &request, &member), P2P_WAIT_ANSWER);
}

static void
test_locks_each_message_fits_and_is_refused_if_it_is_cut(void **)
{
	for (P2pLockKind kind = P2P_LOCK_ASK; kind <= P2P_LOCK_PROBE; kind++)
	{
		P2pLockEnvelope envelope = {
			.message = {.kind = kind, .seq = UINT64_MAX, .standing_seq = UINT64_MAX}};
		uint8_t bytes[P2P_LOCK_MESSAGE_MAX_SIZE];
		P2pWriter w;
		P2pReader r;

		envelope.from.epoch = envelope.to.epoch = 1;
		p2p_writer_init(&w, bytes, sizeof(bytes));
		p2p_put_lock_envelope(&w, &envelope);
		assert_false(w.overflow);
		for (size_t length = 0; length <= w.length; length++)
		{
			p2p_reader_init(&r, bytes, length);
			p2p_get_lock_envelope(&r, &envelope);
			assert_int_equal(r.bad, length < w.length);
		}
		assert_int_equal(envelope.message.kind, kind);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_locks_grant_includes_a_holder_that_has_come_and_gone,
							   node_start),
		cmocka_unit_test_setup(test_locks_an_ask_beyond_the_limit_is_granted_when_it_is_repeated,
							   node_start),
		cmocka_unit_test_setup(test_locks_a_joining_member_is_awaited_once_it_has_asked,
							   node_start),
		cmocka_unit_test(test_locks_each_message_fits_and_is_refused_if_it_is_cut),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
