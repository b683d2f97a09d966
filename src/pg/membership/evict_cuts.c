/*
 * evict_cuts.c
 *	  Freezes in the membership log, and the cuts of evicted members that follow from them.
 *
 * evict.h defines both. members.c needs the cuts when it loads the members, evict.c the freezes.
 */
#include "postgres.h"

#include "p2p_evict.h"

#include "membership/evict_cuts.h"
#include "query/catalog.h"

bool
rp_evict_cuts_read(const RpMemberStatus *statuses, int nmembers, uint64 *cuts)
{
	P2pEvictStatus evict_statuses[RP_MAX_MEMBERS];
	uint64_t found[RP_MAX_MEMBERS];
	RpFreezes freezes;

	for (int slot = 0; slot < nmembers; slot++)
		evict_statuses[slot] = rp_evict_status_of(statuses[slot]);
	rp_freezes_read(nmembers, &freezes);
	if (!p2p_evict_cuts(evict_statuses, (uint32) nmembers, rp_frozen_seq, &freezes, found))
		return false;
	for (int slot = 0; slot < nmembers; slot++)
		cuts[slot] = found[slot];
	return true;
}

P2pEvictStatus
rp_evict_status_of(RpMemberStatus status)
{
	switch (status)
	{
		case RP_MEMBER_ADMITTED:
			return P2P_EVICT_MEMBER;
		case RP_MEMBER_LEFT:
			return P2P_EVICT_LEFT;
		case RP_MEMBER_EVICTED:
			return P2P_EVICT_EVICTED;
		case RP_MEMBER_FREE:
			break;
	}
	return P2P_EVICT_NONE;
}

/* Read all freezes. Needs an open catalog. */
void
rp_freezes_read(int nmembers, RpFreezes *freezes)
{
	uint64 n;

	freezes->nmembers = nmembers;
	freezes->told = palloc0(sizeof(uint64) * nmembers * nmembers);
	n = rp_catalog_run(
		"SELECT a.slot, s.slot, max(f.frozen_seq) FROM replp2p.membership f"
		" JOIN replp2p.members a ON a.node_id = f.author_id AND a.epoch = f.author_epoch"
		" JOIN replp2p.members s ON s.node_id = f.subject_id AND s.epoch = f.subject_epoch"
		" WHERE f.change = 'f' AND s.slot >= 0 GROUP BY a.slot, s.slot",
		SPI_OK_SELECT, NULL, 0);
	for (uint64 row = 0; row < n; row++)
	{
		int author = DatumGetInt32(rp_column(row, 1));
		int subject = DatumGetInt32(rp_column(row, 2));

		if (author >= 0 && author < nmembers && subject >= 0 && subject < nmembers)
			freezes->told[author * nmembers + subject] =
				1 + (uint64) DatumGetInt64(rp_column(row, 3));
	}
}

/*
 * Return whether `member` has published a freeze of the former member `gone`. *seq is the seq in
 * that freeze. Callback of p2p_evict_cuts().
 */
bool
rp_frozen_seq(void *arg, uint32_t member, uint32_t gone, uint64_t *seq)
{
	const RpFreezes *freezes = arg;
	uint64 told = freezes->told[member * (uint32) freezes->nmembers + gone];

	*seq = told > 0 ? told - 1 : 0;
	return told > 0;
}
