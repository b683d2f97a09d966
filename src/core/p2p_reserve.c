/*
 * p2p_reserve.c
 *	  The seqs that a leader may have sent before a crash, although its WAL lacks them.
 *
 * A leader sends a small transaction while it flushes the commit record: an "early" batch. After a
 * crash it cannot tell what it has sent, and a member that knows may be off for weeks. So it never
 * uses the next P2P_RESERVE_SEQS seqs again. Its log gets a "placeholder" for each of them, which
 * is an empty transaction of the same tenure. These seqs are the "reserve".
 *
 * For example, berlin's WAL ends with transaction 40. lisbon has stored 42, and oslo 43.
 *
 *	  berlin   ... 40 | 41 42 43 ... 168 | 169		41 to 168 are placeholders
 *
 * No client got an answer for 41 to 43, so the next configuration may have any cut.
 *
 *	  - berlin wins. It chooses only what it has flushed, so it lacks nothing that is chosen, and
 *		lisbon may support it. The cut is 40, and the reserve is listed as void. Before clients
 *		write, the cuts of a second term include the reserve, so that the list can forget it later.
 *	  - lisbon wins, with the cut 42. berlin "regains" 41 and 42: it fetches them, and puts them in
 *		place of their placeholders. Only then does it store the cut, and can vote for it. Its
 *		tables lack the two, so it rewinds.
 *
 * berlin serves no placeholder until the cut is chosen, and all up to the cut is regained. So a
 * placeholder that another node gets is void. oslo keeps its 43, which is void too, and continues
 * with the placeholder 44. No log is truncated, and no seq ever has two different transactions.
 *
 * Called by p2p_elector.c, p2p_terms.c and src/pg. contrib/sim/terms models these rules.
 */
#include "p2p_reserve.h"

bool
p2p_reserve_is_open(const P2pReserve *reserve, const P2pTermRecord *record)
{
	return record->rewound_seq < reserve->last_seq;
}

uint64_t
p2p_reserve_limit(const P2pReserve *reserve, const P2pTermRecord *record, const P2pOrigin *self)
{
	uint64_t seq;

	if (!p2p_reserve_is_open(reserve, record))
		return UINT64_MAX;
	seq = p2p_reserve_kept_seq(reserve);
	if (reserve->regained_seq > seq)
		seq = reserve->regained_seq;
	if (record->chosen_tenure <= reserve->tenure || seq < p2p_vector_get(&record->chosen, self))
		return seq;
	return UINT64_MAX;
}
