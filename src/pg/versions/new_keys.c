/*
 * new_keys.c
 *	  Compares the keys that apply has inserted with the local deletes, once for a commit.
 *
 * An insert can lose to a local delete that capture has not decoded yet (apply/write/key.c, step
 * 5). To find that out costs a flush of the WAL and a wait for capture. Assume that local clients
 * keep deleting finished rows of a table jobs, while node A inserts new ones. Then each insert of A
 * would wait, and none would find a delete of its own key.
 *
 * So apply only notes the key, and goes on. Its row keeps clients from inserting or deleting that
 * key, so no further delete can matter. Before the commit, apply waits once for all keys. If a
 * delete does matter, the attempt is rolled back, and the retry looks after each insert
 * (apply/group/commit.c).
 *
 * contrib/sim/parallel is the model.
 *
 * Called by apply/write/key.c, apply/write/run.c and conflict/tracked.c.
 */
#include "postgres.h"

#include "versions/key_index.h"
#include "versions/new_keys.h"
#include "versions/own_log.h"

/* The keys are checked earlier if there are so many. Their inserts have taken about 20 ms. */
#define MAX_KEYS 8192
#define MAX_TABLES 64

typedef struct NewKey
{
	RpKeyHash key;
	Oid table;
	uint64 seen_seq; /* the last local transaction that the inserting one has seen */
} NewKey;

static NewKey keys[MAX_KEYS];
static int nkeys = 0;
static Oid tables[MAX_TABLES];
static int ntables = 0;

void
rp_new_key_note(RpApplyTransaction *txn, Oid table, RpKeyHash key)
{
	int i = 0;

	Assert(txn->writes_first || txn->stores_runs);
	if (nkeys == MAX_KEYS || ntables == MAX_TABLES)
		rp_new_keys_check(txn);
	while (i < ntables && tables[i] != table)
		i++;
	if (i == ntables)
		tables[ntables++] = table;
	keys[nkeys++] =
		(NewKey) {key, table, p2p_vector_get(txn->deps, &txn->node->members[RP_SELF].origin)};
}

void
rp_new_keys_check(RpApplyTransaction *txn)
{
	if (nkeys == 0)
		return;
	(void) rp_apply_deletes_catch_up_all(txn->node, tables, ntables);
	for (const NewKey *new = keys; new < keys + nkeys; new ++)
	{
		RpSlotVersion deleted;

		/* a later delete in the same commit group must not hide the local one */
		if (rp_keyindex_committed_tombstone(new->table, new->key, &deleted) &&
			deleted.slot == RP_SELF && deleted.seq > new->seen_seq)
			rp_apply_undo_write(txn);
	}
	rp_new_keys_abort();
}

void
rp_new_keys_abort(void)
{
	nkeys = ntables = 0;
}
