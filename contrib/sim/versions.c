/*
 * versions.c
 *	  The model of src/pg/versions/xid_versions.c: the version of what each xid has written.
 */
#include "versions.h"

#include "world.h"

void
versions_put(Node *node, uint32_t xid, uint32_t origin, uint32_t seq, P2pStamp stamp)
{
	VersionEntry *entry = &node->versions[xid];

	if (xid >= MAX_XIDS)
		violation("limit: too many xids on node %u", node->index);
	while (node->nversions <= xid)
		node->versions[node->nversions++].origin = NONE;
	*entry = (VersionEntry) {.origin = (uint8_t) origin, .seq = seq, .stamp = stamp};
}

void
versions_retain(Node *node)
{
	for (uint32_t i = 0; i < node->nversions; i++)
	{
		VersionEntry *entry = &node->versions[i];

		if (entry->origin < MAX_NODES && entry->seq > node->capture.captured[entry->origin])
			entry->origin = NONE;
	}
}

void
versions_refill(Node *node, uint32_t from, uint32_t to)
{
	const Log *log = &node->logs[node->index];

	for (uint32_t i = from; i < to; i++)
	{
		const Wal *record = &node->wal[i];

		if (record->kind == WAL_REMOTE)
			versions_put(node, record->xid, record->origin, record->seq, record->stamp);
		if (record->kind != WAL_LOCAL)
			continue;
		for (uint32_t b = log->first; b < log->count; b++)
		{
			for (uint32_t t = 0; t < log->batches[b]->count; t++)
			{
				const Captured *captured = log->batches[b]->transactions[t];

				if (captured->xid == record->xid)
					versions_put(node, record->xid, node->index, captured->seq, captured->stamp);
			}
		}
	}
}

void
versions_trim(Node *node)
{
	const Shared *shared = &node->shared;
	bool copies_stable = true;

	for (uint32_t i = 0; i < world.nnodes; i++)
		copies_stable &= i == node->index || shared->required[i] <= shared->stable[i];
	while (node->trimmed_xid + 4 <= shared->captured_below)
	{
		for (uint32_t xid = node->trimmed_xid; xid < node->trimmed_xid + 4; xid++)
		{
			const VersionEntry *entry = &node->versions[xid];

			if (xid >= node->nversions || entry->origin == NONE)
				continue;
			if (entry->origin == COPIED ? !copies_stable
										: entry->seq > shared->stable[entry->origin])
				return;
		}
		for (uint32_t xid = node->trimmed_xid; xid < node->trimmed_xid + 4; xid++)
		{
			if (xid < node->nversions)
				node->versions[xid].origin = NONE;
		}
		node->trimmed_xid += 4;
	}
}
