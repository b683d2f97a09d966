/*
 * numbers.h
 *	  Transfers of sequence numbers between members.
 */
#ifndef SIM_NUMBERS_H
#define SIM_NUMBERS_H

#include "node_state.h"

/* Return whether a sponsor waits for numbers before an admission. It may ask for them here. */
bool numbers_request(Node *sponsor);
/* Return what a sponsor gives to the node that it admits. */
const P2pNumbers *numbers_share(const Node *sponsor);
/* Return the operation by which a leaving node gives all its numbers to another member. */
Op numbers_hand_over(const Node *node);
/* Take the numbers of former members, and give some to the sponsors that have asked. */
void numbers_follow(Node *node);

#endif /* SIM_NUMBERS_H */
