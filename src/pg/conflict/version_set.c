/*
 * version_set.c
 *	  One set of versions, and the memory that it uses.
 *
 * The versions of a set are in an array that grows by doubling. Nearly all sets have one or two
 * versions.
 *
 * Deps are shared: all versions of a transaction refer to one copy, and so do those of the origin's
 * next transactions as long as their deps are equal. The copy counts its references, one of which
 * is last_deps. Versions without deltas and changed columns share one payload for each origin.
 *
 * The set of a counter has an entry for each unstable write of its row, and none of them may be
 * discarded. So sets have no size limit. Instead the server log has a warning when a set grows
 * beyond KEYSET_WARN_VERSIONS, and each time that its size has doubled since.
 */
#include "postgres.h"

#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "conflict/version_set.h"

/* A set causes warnings from this size on. */
#define KEYSET_WARN_VERSIONS 1024
#define FIRST_CAPACITY 1
#define SECOND_CAPACITY 4

static RpSharedDeps *last_deps[RP_MAX_MEMBERS];     /* by slot: deps of the origin's last version */
static RpKeyPayload plain_payloads[RP_MAX_MEMBERS]; /* by slot; of versions without deltas */

static void set_make_room(P2pKeySet *set, Oid relid);
static void set_warn(uint32 count, Oid relid);
static void version_release(P2pKeyVersion *version);
static bool deps_equal(const RpSharedDeps *shared, const P2pVector *deps);
static void deps_release(RpSharedDeps *deps);
static RpKeyPayload *payload_copy(const RpKeyPayload *payload);

MemoryContext
rp_version_sets_memory(void)
{
	static MemoryContext memory = NULL;

	if (memory == NULL)
		memory =
			AllocSetContextCreate(TopMemoryContext, "replp2p key sets", ALLOCSET_DEFAULT_SIZES);
	return memory;
}

/* Return the payload of an origin's versions without deltas. */
RpKeyPayload *
rp_payload_plain(int slot)
{
	Assert(slot >= 0 && slot < RP_MAX_MEMBERS);
	plain_payloads[slot].slot = (uint16) slot;
	return &plain_payloads[slot];
}

/* Return the shared deps that a version refers to. */
RpSharedDeps *
rp_deps_of(const P2pKeyVersion *version)
{
	return (RpSharedDeps *) ((char *) version->deps - offsetof(RpSharedDeps, entries));
}

/* Add a version, or renew it if the set has it. */
void
rp_version_set_put(RpVersionSet *in, const P2pKeyVersion *version, RpSharedDeps *deps,
				   const RpKeyPayload *payload, Oid relid)
{
	P2pKeySet *set = &in->set;
	P2pKeyVersion *have = p2p_keyset_find(set, version);
	P2pKeyVersion new = *version;

	if (have == NULL && set->count == set->capacity)
		set_make_room(set, relid);
	new.deps = deps->entries;
	new.ndeps = deps->count;
	new.is_delta = payload->ndeltas > 0;
	new.covered = have ? have->covered : false;
	new.payload = payload_copy(payload);
	deps->references++;
	if (have)
	{
		version_release(have);
		set->restarts += have->is_delta && !new.is_delta;
		set->restarts -= !have->is_delta && new.is_delta;
		*have = new;
	}
	else if (!p2p_keyset_add(set, &new))
		elog(ERROR, "key set is full");
}

/* Enlarge the array of a set that is full. */
static void
set_make_room(P2pKeySet *set, Oid relid)
{
	uint32 capacity = set->capacity == 0 ? FIRST_CAPACITY : Max(set->capacity * 2, SECOND_CAPACITY);
	Size size = sizeof(P2pKeyVersion) * (Size) capacity;

	if (set->versions == NULL)
		set->versions = MemoryContextAlloc(rp_version_sets_memory(), size);
	else
		set->versions = repalloc_huge(set->versions, size);
	if (set->capacity >= KEYSET_WARN_VERSIONS)
		set_warn(set->capacity, relid);
	set->capacity = capacity;
}

/* Warn that a set is large. */
static void
set_warn(uint32 count, Oid relid)
{
	char *table = get_rel_name(relid);

	ereport(WARNING, errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
			errmsg("a key of table \"%s\" has %u versions that are not stable", table ? table : "?",
				   count),
			errdetail("All of them are kept until every member has acknowledged them."),
			errhint("See replp2p.health() for members that are down or far behind."));
}

/* Return true if the set has more than one sibling. */
bool
rp_version_set_is_contested(const RpVersionSet *in)
{
	const P2pKeyVersion *siblings[2];

	return in->set.count > 1 && p2p_keyset_siblings(&in->set, siblings, 2) > 1;
}

/* Drop covered versions, except for the greatest delete. */
void
rp_version_set_prune(RpVersionSet *in)
{
	P2pKeySet *set = &in->set;
	const P2pKeyVersion *last_delete;
	int64 keep = -1;
	uint32 kept = 0;

	if (set->count < 2)
		return;
	last_delete = p2p_keyset_last_delete(set);
	if (last_delete)
		keep = last_delete - set->versions;
	for (uint32 i = 0; i < set->count; i++)
	{
		if (set->versions[i].covered && i != keep)
			version_release(&set->versions[i]);
		else
			set->versions[kept++] = set->versions[i];
	}
	set->count = kept;
	p2p_keyset_recount(set);
}

static bool
is_earlier_delete(const P2pKeyVersion *version, const P2pKeyVersion *last)
{
	return version->op == P2P_OP_DELETE &&
		   p2p_origin_equal(&version->version.dot.origin, &last->version.dot.origin) &&
		   !p2p_keyversion_in_past(last, version);
}

void
rp_version_set_drop_deletes(RpVersionSet *in, const P2pKeyVersion *last)
{
	P2pKeySet *set = &in->set;
	int64 keep = -1;
	uint32 kept = 0;

	for (uint32 i = 0; i < set->count; i++)
	{
		if (is_earlier_delete(&set->versions[i], last) &&
			set->versions[i].version.dot.seq != last->version.dot.seq)
			keep = i;
	}
	for (uint32 i = 0; i < set->count; i++)
	{
		if (is_earlier_delete(&set->versions[i], last) && i != keep)
			version_release(&set->versions[i]);
		else
			set->versions[kept++] = set->versions[i];
	}
	set->count = kept;
	p2p_keyset_recount(set);
}

/*
 * Remove the versions of a transaction and of later ones of its origin. Then add the others again,
 * which determines again which of them are covered. This needs no memory, so it cannot fail.
 */
void
rp_version_set_undo(RpVersionSet *in, const P2pVector *from)
{
	P2pKeySet *set = &in->set;
	uint32 count = set->count;

	p2p_keyset_clear(set);
	for (uint32 i = 0; i < count; i++)
	{
		P2pKeyVersion v = set->versions[i];
		uint64 first_seq = p2p_vector_get(from, &v.version.dot.origin);

		if (first_seq != 0 && v.version.dot.seq >= first_seq)
		{
			version_release(&v);
			continue;
		}
		v.covered = false;
		(void) p2p_keyset_add(set, &v);
	}
}

/* Drop the versions that stable covers. */
void
rp_version_set_drop_stable(RpVersionSet *in, const P2pVector *stable)
{
	for (uint32 i = 0; i < in->set.count; i++)
	{
		if (p2p_vector_covers_dot(stable, &in->set.versions[i].version.dot))
			version_release(&in->set.versions[i]);
	}
	(void) p2p_keyset_drop_stable(&in->set, stable);
}

/* Drop all versions, and free their memory. */
void
rp_version_set_empty(RpVersionSet *in)
{
	for (uint32 i = 0; i < in->set.count; i++)
		version_release(&in->set.versions[i]);
	if (in->set.versions)
		pfree(in->set.versions);
	memset(&in->set, 0, sizeof(in->set));
}

/* Free what a version refers to. */
static void
version_release(P2pKeyVersion *version)
{
	RpKeyPayload *payload = version->payload;

	deps_release(rp_deps_of(version));
	if (payload != rp_payload_plain(payload->slot))
		pfree(payload);
}

/* Return true if the deps are equal. Shared deps have no components with seq 0. */
static bool
deps_equal(const RpSharedDeps *shared, const P2pVector *deps)
{
	uint32 n = 0;

	for (uint32 i = 0; i < deps->count; i++)
	{
		const P2pVectorEntry *entry = &deps->entries[i];

		if (entry->seq == 0)
			continue;
		if (n == shared->count || shared->entries[n].seq != entry->seq ||
			!p2p_origin_equal(&shared->entries[n].origin, &entry->origin))
			return false;
		n++;
	}
	return n == shared->count;
}

/* Return a shared copy of deps, without components whose seq is 0. */
RpSharedDeps *
rp_deps_share(int slot, const P2pVector *deps)
{
	RpSharedDeps *shared = last_deps[slot];

	if (shared && deps_equal(shared, deps))
		return shared;
	shared = MemoryContextAlloc(rp_version_sets_memory(), offsetof(RpSharedDeps, entries) +
															  sizeof(P2pVectorEntry) * deps->count);
	shared->references = 1;
	shared->count = 0;
	for (uint32 i = 0; i < deps->count; i++)
	{
		if (deps->entries[i].seq > 0)
			shared->entries[shared->count++] = deps->entries[i];
	}
	if (last_deps[slot])
		deps_release(last_deps[slot]);
	last_deps[slot] = shared;
	return shared;
}

static void
deps_release(RpSharedDeps *deps)
{
	Assert(deps->references > 0);
	if (--deps->references == 0)
		pfree(deps);
}

/* Copy a payload into one allocation. If it has only a slot, return the shared one of the origin.
 */
static RpKeyPayload *
payload_copy(const RpKeyPayload *payload)
{
	RpKeyPayload *copy;
	Size head =
		INTALIGN(sizeof(RpKeyPayload) + (sizeof(bytea *) + sizeof(AttrNumber)) * payload->ndeltas);
	Size size = head + payload->changed.length;
	char *next;

	if (payload->ndeltas == 0 && payload->changed.length == 0)
		return rp_payload_plain(payload->slot);
	for (int i = 0; i < payload->ndeltas; i++)
		size += INTALIGN(VARSIZE(payload->deltas[i]));
	copy = MemoryContextAlloc(rp_version_sets_memory(), size);
	*copy = *payload;
	copy->deltas = (bytea **) (copy + 1);
	copy->attnos = (AttrNumber *) (copy->deltas + payload->ndeltas);
	next = (char *) copy + head;
	for (int i = 0; i < payload->ndeltas; i++)
	{
		copy->attnos[i] = payload->attnos[i];
		copy->deltas[i] = memcpy(next, payload->deltas[i], VARSIZE(payload->deltas[i]));
		next += INTALIGN(VARSIZE(next));
	}
	if (payload->changed.length > 0)
		copy->changed.bytes = memcpy(next, payload->changed.bytes, payload->changed.length);
	return copy;
}
