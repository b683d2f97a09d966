/*
 * verify_progress.c
 *	  The progress of each call of verify(), for the view stat_verify and to resume after an
 *	  interruption.
 *
 * The calls record their progress in shared memory, because nothing else that they write is visible
 * before they end.
 *
 * An interrupted comparison of a large table can continue: rows that were equal stay equal, since
 * all changes are replicated. It can only skip the equal rows at the beginning of the table,
 * because the differences that it has found are lost with its result. So a later call finds these
 * again, and its result is complete.
 */
#include "postgres.h"

#include "fmgr.h"
#include "miscadmin.h"
#include "utils/timestamp.h"

#include "compare/differences.h"
#include "compare/verify_progress.h"
#include "support/monotonic.h"
#include "support/row_builder.h"

PG_FUNCTION_INFO_V1(rp_get_stat_verify);

/* How long an interrupted call can be resumed. */
#define RESUME_US (3600 * INT64CONST(1000000))

/* Identify a set of members. A node that has joined again has a new slot. */
static uint64
members_hash(const List *members)
{
	uint64 hash = 1;
	ListCell *cell;

	foreach(cell, members)
	{
		const RpOther *member = lfirst(cell);
		uint64 id;

		memcpy(&id, member->call.id.bytes, sizeof(id));
		hash = hash * 31 + id + (uint64) member->slot;
	}
	return hash;
}

/*
 * Return whether a later call can resume this entry. The caller holds RpVerifications.lock, or
 * passes a private copy.
 */
static bool
is_resumable(const RpVerification *entry)
{
	return entry->pid == 0 && OidIsValid(entry->relation) &&
		   rp_monotonic_us() - entry->stopped_us < RESUME_US;
}

RpVerification *
rp_verification_begin(RpNode *node, List *members)
{
	RpVerification *found = NULL;

	LWLockAcquire(&node->verifications->lock, LW_EXCLUSIVE);
	for (int i = 0; i < RP_VERIFICATIONS; i++)
	{
		RpVerification *entry = &node->verifications->entries[i];

		/* the best one is free, or was interrupted long ago */
		if (entry->pid == 0 && (found == NULL || entry->stopped_us < found->stopped_us))
			found = entry;
	}
	if (found != NULL)
	{
		memset(found, 0, sizeof(*found));
		found->pid = MyProcPid;
		found->members = members_hash(members);
	}
	LWLockRelease(&node->verifications->lock);
	return found;
}

bytea *
rp_verification_table(RpNode *node, RpVerification *entry, Oid relid, bool resume, int64 *rows)
{
	bytea *from = NULL;

	*rows = 0;
	if (entry == NULL)
		return NULL;
	from = palloc(VARHDRSZ + sizeof(entry->last_key));
	LWLockAcquire(&node->verifications->lock, LW_EXCLUSIVE);
	entry->relation = relid;
	entry->started_at = GetCurrentTimestamp();
	entry->rows = entry->equal_rows = 0;
	entry->length = 0;
	for (int i = 0; i < RP_VERIFICATIONS; i++)
	{
		RpVerification *other = &node->verifications->entries[i];

		if (other->relation != relid || !is_resumable(other))
			continue;
		if (resume && other->members == entry->members && other->length > 0)
		{
			entry->rows = entry->equal_rows = other->equal_rows;
			entry->length = other->length;
			memcpy(entry->last_key, other->last_key, other->length);
		}
		other->relation = InvalidOid;
	}
	*rows = entry->rows;
	SET_VARSIZE(from, VARHDRSZ + entry->length);
	memcpy(VARDATA(from), entry->last_key, entry->length);
	LWLockRelease(&node->verifications->lock);
	return VARSIZE(from) > VARHDRSZ ? from : NULL;
}

void
rp_verification_advance(RpNode *node, RpVerification *entry, int64 rows, const uint8 *last_key,
						uint32 length)
{
	if (entry == NULL)
		return;
	LWLockAcquire(&node->verifications->lock, LW_EXCLUSIVE);
	entry->rows += rows;
	if (last_key != NULL && length <= sizeof(entry->last_key))
	{
		entry->equal_rows = entry->rows;
		entry->length = length;
		memcpy(entry->last_key, last_key, length);
	}
	LWLockRelease(&node->verifications->lock);
}

void
rp_verification_complete(RpNode *node, RpVerification *entry)
{
	if (entry == NULL)
		return;
	LWLockAcquire(&node->verifications->lock, LW_EXCLUSIVE);
	entry->relation = InvalidOid;
	LWLockRelease(&node->verifications->lock);
}

void
rp_verification_end(int code, Datum entry_arg)
{
	RpVerification *entry = (RpVerification *) DatumGetPointer(entry_arg);
	RpNode *node = rp_node_current();

	(void) code;
	if (entry == NULL || node == NULL)
		return;
	LWLockAcquire(&node->verifications->lock, LW_EXCLUSIVE);
	entry->pid = 0;
	entry->rows = entry->equal_rows;
	if (entry->length == 0)
		entry->relation = InvalidOid;
	entry->stopped_us = OidIsValid(entry->relation) ? rp_monotonic_us() : 0;
	LWLockRelease(&node->verifications->lock);
}

/* SQL: get_stat_verify(), for the view stat_verify: the comparisons that run, or can be resumed. */
Datum
rp_get_stat_verify(PG_FUNCTION_ARGS)
{
	RpNode *node = rp_node_current();
	RpVerification *entries = palloc(sizeof(node->verifications->entries));
	RpRow row;

	rp_row_begin(&row, fcinfo);
	if (node == NULL)
		return (Datum) 0;
	LWLockAcquire(&node->verifications->lock, LW_SHARED);
	memcpy(entries, node->verifications->entries, sizeof(node->verifications->entries));
	LWLockRelease(&node->verifications->lock);
	for (int i = 0; i < RP_VERIFICATIONS; i++)
	{
		if (!OidIsValid(entries[i].relation) || (entries[i].pid == 0 && !is_resumable(&entries[i])))
			continue;
		rp_row_oid(&row, entries[i].relation);
		rp_row_text(&row, entries[i].pid != 0 ? "running" : "interrupted");
		rp_row_time(&row, entries[i].started_at);
		rp_row_int64(&row, entries[i].rows);
		rp_row_end(&row);
	}
	return (Datum) 0;
}
