/*
 * certify.c
 *	  The apply worker checks rows that were written without knowing all tombstones.
 */
#include "certify.h"
#include "counter.h"
#include "group.h"
#include "history.h"
#include "worker.h"

/*
 * Return whether each transaction of a worker's commit group has seen the tombstones of the keys
 * that it writes. Earlier deletes of the commit group count, too.
 */
bool
certify_tombstones(const CommitGroup *group)
{
	Tombstones deleted = {0};

	if (plant != CERTIFY_INCOMPLETE)
		tombstones_complete();
	for (const Item *item = group->items; item < group->items + group->nitems; item++)
	{
		const Change *c = item->change;
		const Txn *judge = plant == CERTIFY_BY_LAST ? group_last(group) : item_judge(item);
		const Txn *tombstone = txn_greater(deleted[c->key], w.tombstones[c->key]);

		if (c->op == P2P_OP_DELETE && plant != CERTIFY_IGNORES_DELETES &&
			plant != BOTH_IGNORE_DELETES)
			deleted[c->key] = item->txn;
		if (item->skipped || (plant == CERTIFY_INSERTS_ONLY && c->op != P2P_OP_INSERT))
			continue;
		if (plant == CERTIFY_BY_STAMP ? txn_is_greater(tombstone, judge)
									  : !txn_has_seen(judge, tombstone))
			return false;
	}
	return true;
}

/* Return whether no key is displaced, and each change has seen its key set. Add it to that set. */
bool
certify_keys(const CommitGroup *group)
{
	for (const Item *item = group->items; item < group->items + group->nitems; item++)
	{
		int key = item->change->key;

		if (w.rows[LOCAL][key].displaced && plant != CERTIFY_DISPLACED)
			return false;
		if (TABLE_OF(key) != COUNTER_TABLE)
			continue;
		if (!versions_are_seen(w.versions, item->txn, key) && plant != CERTIFY_WITHOUT_KEY_SET)
			return false;
		if (plant != WORKER_LEAVES_NO_VERSIONS)
			versions_add(w.versions, item->txn, key);
	}
	return true;
}

/*
 * Return whether the apply worker's unchecked inserts have seen the tombstones of their keys.
 *
 * Only committed tombstones count. If a transaction inserts a row and deletes it again, its own
 * tombstone can be greater than a local one, and would hide the conflict.
 */
bool
certify_inserts(const Session *s)
{
	for (const Item *item = s->group.items; item < s->group.items + s->group.nitems; item++)
	{
		int key = item->change->key;
		const Txn *own = plant == INSERTS_CHECKED_BY_GROUP ? s->deleted[key] : NULL;

		if (!item->unchecked)
			continue;
		tombstones_complete();
		if (!txn_has_seen(item->txn, txn_greater(own, w.tombstones[key])))
			return false;
	}
	return true;
}
