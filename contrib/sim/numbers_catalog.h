/*
 * numbers_catalog.h
 *	  Who owns which sequence numbers, in a node's tables.
 */
#ifndef SIM_NUMBERS_CATALOG_H
#define SIM_NUMBERS_CATALOG_H

#include "node_state.h"

/* Return what the rules need to know of a catalog. The result points into `peers`. */
P2pNumberGroup numbers_group(const Catalog *catalog, P2pNumberPeer peers[MAX_NODES]);
/* Distribute the numbers among the first members, as if each had been admitted by another one. */
void numbers_start(Catalog *catalog);
/* The effects of the rows of the membership log. */
void numbers_admit(Catalog *catalog, uint32_t sponsor, uint32_t joiner, const P2pNumbers *set);
void numbers_give(Catalog *catalog, uint32_t from, uint32_t to, const P2pNumbers *set);
void numbers_take(Catalog *catalog, uint32_t heir, uint32_t from, const P2pNumbers *set);
void numbers_evict(Catalog *catalog, uint32_t by, uint32_t gone);

#endif /* SIM_NUMBERS_CATALOG_H */
