/*
 * numbers_catalog.c
 *	  The effect of membership changes on the ownership of sequence numbers. The rules are in the
 *	  core (p2p_numbers.c).
 */
#include "numbers_catalog.h"

#include "plants.h"
#include "world.h"

P2pNumberGroup
numbers_group(const Catalog *catalog, P2pNumberPeer peers[MAX_NODES])
{
	for (uint32_t i = 0; i < MAX_NODES; i++)
		peers[i] = (P2pNumberPeer) {.is_member = catalog->members[i] == MEMBER_ADMITTED &&
												 catalog->numbers[i].step != 0,
									.asked = catalog->asked[i]};
	return (P2pNumberGroup) {MAX_NODES, catalog->numbers, peers};
}

void
numbers_start(Catalog *catalog)
{
	P2pNumbers set = p2p_numbers_all();

	p2p_numbers_admit(&catalog->numbers[0], &set);
	p2p_numbers_move(NULL, &catalog->numbers[0], &set);
	for (uint32_t i = 1; i < world.profile.nnodes; i++)
	{
		/*
		 * one sponsor for all, or each the sponsor of the next: then the last ones have none left
		 */
		uint32_t sponsor = world.seed % 2 == 0 ? 0 : i - 1;
		P2pNumberPeer peers[MAX_NODES];
		P2pNumberGroup group = numbers_group(catalog, peers);

		if (!p2p_numbers_share(&group, sponsor, &set))
			violation("numbers: node %u has too few", sponsor);
		p2p_numbers_admit(&catalog->numbers[i], &set);
		p2p_numbers_move(&catalog->numbers[sponsor], &catalog->numbers[i], &set);
	}
}

void
numbers_admit(Catalog *catalog, uint32_t sponsor, uint32_t joiner, const P2pNumbers *set)
{
	uint32_t step = catalog->numbers[sponsor].step;

	p2p_numbers_admit(&catalog->numbers[joiner], set);
	p2p_numbers_move(&catalog->numbers[sponsor], &catalog->numbers[joiner], set);
	catalog->asked[sponsor] = 0;
	if (PLANTED(kept_step))
		catalog->numbers[sponsor].step = step;
}

void
numbers_give(Catalog *catalog, uint32_t from, uint32_t to, const P2pNumbers *set)
{
	p2p_numbers_move(&catalog->numbers[from], &catalog->numbers[to], set);
	catalog->given_to[from] = (uint8_t) (to + 1);
	catalog->asked[from] = p2p_numbers_is_empty(set) ? (uint8_t) (to + 1) : 0;
}

void
numbers_take(Catalog *catalog, uint32_t heir, uint32_t from, const P2pNumbers *set)
{
	p2p_numbers_move(&catalog->numbers[from], &catalog->numbers[heir], set);
}

void
numbers_evict(Catalog *catalog, uint32_t by, uint32_t gone)
{
	if (catalog->evicted_by[gone] == 0 || catalog->evicted_by[gone] > by + 1)
		catalog->evicted_by[gone] = (uint8_t) (by + 1);
}
