/*
 * key_set.c
 *	  The versions in a key set, and the operations that they stand for.
 */
#include "key_set.h"

#include "p2p_keyset.h"
#include "p2p_stamp.h"

#include "plants.h"
#include "rules.h"

void
key_set_add(const History *history, Node *node, int txn, const Op *op)
{
	P2pKeyVersion version = rules_key_version(history, txn, op);

	if (plant == PLANT_no_epochs)
		version.epoch = (P2pVersion) {0};
	(void) p2p_keyset_add(&node->sets[op->key], &version);
}

int
key_set_index(const P2pKeySet *set, const void *op)
{
	for (uint32_t i = 0; op != NULL && i < set->count; i++)
		if (set->versions[i].payload == op)
			return (int) i;
	return -1;
}

int
key_set_writer(const History *history, const P2pKeyVersion *version)
{
	return version == NULL ? 0 : key_set_txn(history, version) + 1;
}

int
key_set_txn(const History *history, const P2pKeyVersion *version)
{
	for (int i = 0; i < history->n; i++)
		if (p2p_version_compare(&history->txns[i].version, &version->version) == 0)
			return i;
	return -1;
}

const Op *
key_set_op(const P2pKeyVersion *version)
{
	return version->payload;
}
