/*
 * recall.h
 *	  Finds the versions of a key that the handler by_statement needs.
 *
 * "Applied" includes the earlier changes of the transaction txn, and of its commit group. The
 * caller must have locked the key's row, or know the local deletes (own_log.h).
 */
#ifndef RP_VERSIONS_RECALL_H
#define RP_VERSIONS_RECALL_H

#include "postgres.h"

#include "rows/transaction.h"
#include "versions/key_versions.h"

/* A key, and the version of its row by the xmin, or zeros. */
typedef struct RpRecallKey
{
	Oid relid;
	RpKeyHash hash;
	RpSlotVersion row;
} RpRecallKey;

/* The payload of a recalled version. */
typedef struct RpRecalled
{
	RpSlotVersion version;
	const RpShape *shape; /* NULL: it has none */
} RpRecalled;

/*
 * Return a set with the same heads and the same merge as that of all applied versions of a key.
 * `start` is a transaction that has written the key, and that no other version has seen. The set is
 * empty if its log has no such write, or if it is stable.
 *
 * The set is in CurrentMemoryContext, and valid until the next call of a function of this file.
 */
P2pKeySet rp_recall(const RpApplyTransaction *txn, const RpRecallKey *key,
					const RpSlotVersion *start);

/* Return the last version of a transaction in a recalled set, or NULL. */
const P2pKeyVersion *rp_recalled_find(const P2pKeySet *set, const RpSlotVersion *version);

/*
 * Return whether a row stays if txn writes its key without a shape, or truncates its table. If its
 * version is the greater one, it stays only if its decider is, too.
 */
bool rp_recall_overrules(const RpApplyTransaction *txn, const RpRecallKey *key);

/* Return whether a transaction that is not stable has written a key. */
bool rp_recall_has_written(const RpSlotVersion *writer, const RpRecallKey *key);

#endif /* RP_VERSIONS_RECALL_H */
