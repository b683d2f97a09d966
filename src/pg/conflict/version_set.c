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
 * A counter has a version for each unstable write of its row, and none of them may be discarded. So
 * all of this is in a spill (support/spill.h), and most versions move to archives
 * (core/p2p_archive.h). Neither private memory nor the time for a change grows with their number.
 */
#include "postgres.h"

#include "p2p_archive.h"

#include "conflict/version_set.h"

#define FIRST_CAPACITY 1
#define SECOND_CAPACITY 4
/* An array shrinks when less than one in so many of its elements is used. */
#define SPARSE 4

static RpSharedDeps *last_deps[RP_MAX_MEMBERS];     /* by slot: deps of the origin's last version */
static RpKeyPayload plain_payloads[RP_MAX_MEMBERS]; /* by slot; of versions without deltas */

static void set_put(P2pKeySet *set, const P2pKeyVersion *version, RpSharedDeps *deps,
					const RpKeyPayload *payload);
static void set_resize(P2pKeySet *set, uint32 capacity);
static uint32 staying_choose(const P2pKeySet *set, const P2pKeyVersion *next,
							 const RpTableHandlers *handlers, uint32 *staying);
static bool has_delta(const P2pKeyVersion *version, int attno);
static P2pKeySet *archive_of(RpVersionSet *in, const P2pKeyVersion *version);
static void set_drop_stable(P2pKeySet *set, const P2pVector *stable);
static void set_empty(P2pKeySet *set);
static void version_release(P2pKeyVersion *version);
static bool deps_equal(const RpSharedDeps *shared, const P2pVector *deps);
static void deps_release(RpSharedDeps *deps);
static RpKeyPayload *payload_copy(const RpKeyPayload *payload);

RpSpill *
rp_version_sets_memory(void)
{
	static RpSpill *memory = NULL;

	if (memory == NULL)
		memory = rp_spill_make();
	return memory;
}

void
rp_version_sets_trim(void)
{
	/* those of an origin that writes no more would keep their file */
	for (int slot = 0; slot < RP_MAX_MEMBERS; slot++)
	{
		if (last_deps[slot] != NULL)
			deps_release(last_deps[slot]);
		last_deps[slot] = NULL;
	}
	rp_spill_trim(rp_version_sets_memory());
}

const P2pKeySet *
rp_keyset_archives(const P2pKeySet *set, uint32 *count)
{
	*count = ((const RpVersionSet *) set)->narchives;
	return ((const RpVersionSet *) set)->archives;
}

const bytea *
rp_keyversion_delta(const P2pKeyVersion *version, AttrNumber attno)
{
	const RpKeyPayload *payload = version->payload;

	for (int d = 0; payload && d < payload->ndeltas; d++)
	{
		if (payload->attnos[d] == attno)
			return payload->deltas[d];
	}
	return NULL;
}

P2pColumnBits
rp_keyversion_changed(const P2pKeyVersion *version)
{
	return ((const RpKeyPayload *) version->payload)->changed;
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
				   const RpKeyPayload *payload)
{
	set_put(&in->set, version, deps, payload);
}

static void
set_put(P2pKeySet *set, const P2pKeyVersion *version, RpSharedDeps *deps,
		const RpKeyPayload *payload)
{
	P2pKeyVersion *have = p2p_keyset_find(set, version);
	P2pKeyVersion new = *version;

	if (have == NULL && set->count == set->capacity)
		set_resize(set, set->count == 0 ? FIRST_CAPACITY : Max(set->count * 2, SECOND_CAPACITY));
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

static void
set_resize(P2pKeySet *set, uint32 capacity)
{
	set->versions =
		rp_spill_move(rp_version_sets_memory(), set->versions, sizeof(P2pKeyVersion) * set->count,
					  sizeof(P2pKeyVersion) * capacity);
	set->capacity = capacity;
}

/*
 * Versions are first copied, and then removed. After an ERROR, some are in both places, which does
 * no harm.
 */
void
rp_version_set_archive(RpVersionSet *in, const P2pKeyVersion *next, const RpTableHandlers *handlers)
{
	P2pKeySet *set = &in->set;
	uint32 *staying;
	uint32 n;

	Assert(!in->pending);
	if (set->count < Max(in->staying * 2, SECOND_CAPACITY))
		return;
	staying = palloc_array(uint32, set->count);
	n = staying_choose(set, next, handlers, staying);
	for (uint32 i = 0, left = n; i < set->count; i++)
	{
		P2pKeyVersion *version = &set->versions[i];

		if (left > 0 && staying[left - 1] == i)
			left--;
		else
			set_put(archive_of(in, version), version, rp_deps_of(version), version->payload);
	}
	in->staying = 0;
	for (uint32 i = 0; i < set->count; i++)
	{
		if (in->staying < n && staying[n - 1 - in->staying] == i)
			set->versions[in->staying++] = set->versions[i];
		else
			version_release(&set->versions[i]);
	}
	set->count = n;
	p2p_keyset_recount(set);
	pfree(staying);
}

/* Call p2p_archive_choose() for the counters of a table. */
static uint32
staying_choose(const P2pKeySet *set, const P2pKeyVersion *next, const RpTableHandlers *handlers,
			   uint32 *staying)
{
	int *counters = palloc_array(int, handlers->nmerges);
	P2pArchiveRule rule = {rp_keyversion_changed, 0, counters, has_delta};
	uint32 n;

	for (int m = 0; m < handlers->nmerges; m++)
	{
		if (handlers->merges[m].kind == RP_MERGE_COUNTER)
			counters[rule.ncounters++] = handlers->merges[m].attno;
	}
	n = p2p_archive_choose(set, next, &rule, staying);
	pfree(counters);
	return n;
}

static bool
has_delta(const P2pKeyVersion *version, int attno)
{
	return rp_keyversion_delta(version, (AttrNumber) attno) != NULL;
}

/* Return the archive for the origin of a version; a new one is empty. */
static P2pKeySet *
archive_of(RpVersionSet *in, const P2pKeyVersion *version)
{
	Size used = sizeof(P2pKeySet) * in->narchives;

	for (P2pKeySet *archive = in->archives; archive < in->archives + in->narchives; archive++)
	{
		if (archive->count > 0 && p2p_origin_equal(&archive->versions[0].version.dot.origin,
												   &version->version.dot.origin))
			return archive;
	}
	in->archives =
		rp_spill_move(rp_version_sets_memory(), in->archives, used, used + sizeof(P2pKeySet));
	return &in->archives[in->narchives++];
}

/* Return true if the set has more than one sibling. */
bool
rp_version_set_is_contested(const RpVersionSet *in)
{
	const P2pKeyVersion *siblings[2];

	return in->set.count > 1 && p2p_keyset_siblings(&in->set, siblings, 2) > 1;
}

/* Drop covered versions, except for the greatest delete and the decider. */
void
rp_version_set_prune(RpVersionSet *in)
{
	P2pKeySet *set = &in->set;
	const P2pKeyVersion *last_delete;
	int64 keep = -1;
	int64 decider = -1;
	uint32 kept = 0;

	if (set->count < 2)
		return;
	last_delete = p2p_keyset_last_delete(set);
	if (last_delete)
		keep = last_delete - set->versions;
	if (p2p_keyset_decider(set) != NULL)
		decider = p2p_keyset_decider(set) - set->versions;
	for (uint32 i = 0; i < set->count; i++)
	{
		if (set->versions[i].covered && i != keep && i != decider)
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
	Size size;

	set_drop_stable(&in->set, stable);
	in->staying = Min(in->staying, in->set.count);
	for (uint32 i = in->narchives; i-- > 0;)
	{
		set_drop_stable(&in->archives[i], stable);
		if (in->archives[i].count == 0)
			in->archives[i] = in->archives[--in->narchives];
	}
	size = sizeof(P2pKeySet) * in->narchives;
	if (size == 0)
	{
		rp_spill_free(in->archives);
		in->archives = NULL;
	}
	else if (rp_spill_should_move(in->archives))
		in->archives = rp_spill_move(rp_version_sets_memory(), in->archives, size, size);
}

static void
set_drop_stable(P2pKeySet *set, const P2pVector *stable)
{
	for (uint32 i = 0; i < set->count; i++)
	{
		if (p2p_vector_covers_dot(stable, &set->versions[i].version.dot))
			version_release(&set->versions[i]);
	}
	(void) p2p_keyset_drop_stable(set, stable);
	if (set->count == 0)
		set_empty(set);
	else if (set->count < set->capacity / SPARSE || rp_spill_should_move(set->versions))
		set_resize(set, set->count);
}

/* Drop all versions, and free their memory. */
void
rp_version_set_empty(RpVersionSet *in)
{
	set_empty(&in->set);
	while (in->narchives > 0)
		set_empty(&in->archives[--in->narchives]);
	rp_spill_free(in->archives);
	in->archives = NULL;
}

static void
set_empty(P2pKeySet *set)
{
	for (uint32 i = 0; i < set->count; i++)
		version_release(&set->versions[i]);
	rp_spill_free(set->versions);
	memset(set, 0, sizeof(*set));
}

/* Free what a version refers to. */
static void
version_release(P2pKeyVersion *version)
{
	RpKeyPayload *payload = version->payload;

	deps_release(rp_deps_of(version));
	if (payload != rp_payload_plain(payload->slot))
		rp_spill_free(payload);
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
	shared = rp_spill_alloc(rp_version_sets_memory(),
							offsetof(RpSharedDeps, entries) + sizeof(P2pVectorEntry) * deps->count);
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
		rp_spill_free(deps);
}

/* Copy a payload into one allocation. If it has only a slot, return the origin's shared one. */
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
	copy = rp_spill_alloc(rp_version_sets_memory(), size);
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
