/*
 * statements.h
 *	  The versions from which the handler by_statement takes the columns of a row.
 */
#ifndef EXHAUSTIVE_STATEMENTS_H
#define EXHAUSTIVE_STATEMENTS_H

#include "p2p_keyset.h"

#include "history.h"

/*
 * Set the operation that gives each column, for a set that is not empty. Return the operation of
 * the last head.
 */
const Op *statements_choose(const P2pKeySet *set, const Op *columns[N_COLUMNS]);

#endif /* EXHAUSTIVE_STATEMENTS_H */
