/*
 * p2p_voids.c
 *	  The void transactions in the logs of members that have led again since.
 *
 * A log is never truncated, so void transactions keep their seqs. While no later tenure follows
 * them, they are simply those after the chosen seq of their origin. When the origin leads again,
 * that seq passes them. So the origin first enters them in this list, as a part of its
 * configuration.
 *
 * Called by p2p_terms.c and p2p_elector.c.
 */
#include "p2p_voids.h"

#include <assert.h>
#include <string.h>

bool
p2p_voids_have(const P2pVoids *voids, uint64_t tenure, uint64_t seq)
{
	for (uint32_t i = 0; i < voids->count; i++)
	{
		if (voids->entries[i].tenure == tenure)
			return seq > voids->entries[i].cut;
	}
	return false;
}

void
p2p_voids_add(P2pVoids *voids, uint64_t tenure, uint64_t cut)
{
	assert(voids->count < P2P_MAX_VOIDS);
	voids->entries[voids->count].tenure = tenure;
	voids->entries[voids->count++].cut = cut;
}

void
p2p_voids_forget(P2pVoids *voids)
{
	static_assert(P2P_MAX_VOIDS / 2 > 0, "the newest entry stays");
	while (voids->count > P2P_MAX_VOIDS / 2)
	{
		if (voids->entries[0].tenure > voids->forgotten)
			voids->forgotten = voids->entries[0].tenure;
		memmove(voids->entries, voids->entries + 1, --voids->count * sizeof(voids->entries[0]));
	}
}

void
p2p_put_voids(P2pWriter *w, const P2pVoids *voids)
{
	p2p_put_varint(w, voids->forgotten);
	p2p_put_varint(w, voids->count);
	for (uint32_t i = 0; i < voids->count; i++)
	{
		p2p_put_varint(w, voids->entries[i].tenure);
		p2p_put_varint(w, voids->entries[i].cut);
	}
}

void
p2p_get_voids(P2pReader *r, P2pVoids *voids)
{
	uint64_t count;

	voids->forgotten = p2p_get_varint(r);
	count = p2p_get_varint(r);
	if (count > P2P_MAX_VOIDS)
		p2p_reader_fail(r);
	voids->count = r->bad ? 0 : (uint32_t) count;
	for (uint32_t i = 0; i < voids->count; i++)
	{
		voids->entries[i].tenure = p2p_get_varint(r);
		voids->entries[i].cut = p2p_get_varint(r);
	}
}
