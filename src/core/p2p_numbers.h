/*
 * p2p_numbers.h
 *	  Which member may use which sequence values, without a coordinator.
 *
 * There are P2P_NUMBERS numbers, and each sequence value belongs to one of them (p2p_sequence.h).
 * At any time each number has one owner. A member uses the numbers n, n + step, n + 2 * step and so
 * on, where n is its own number. The other numbers that it owns are free. A sponsor gives free
 * numbers to the member that it admits. p2p_numbers.c has the rules.
 */
#ifndef P2P_NUMBERS_H
#define P2P_NUMBERS_H

#include <stdbool.h>
#include <stdint.h>

#define P2P_NUMBERS 1024
/* The minimum step. This many members can use sequences before any member needs a greater step. */
#define P2P_NUMBERS_LEAST_STEP 16
#define P2P_NUMBERS_SIZE (P2P_NUMBERS / 8)
#define P2P_NO_HEIR UINT32_MAX

/* A set of numbers, as in the membership log: number n is bit n % 8 of byte n / 8. ONLY APPEND. */
typedef struct P2pNumbers
{
	uint8_t bytes[P2P_NUMBERS_SIZE];
} P2pNumbers;

/* What a member or former member owns and uses, according to the transfers that are known. */
typedef struct P2pNumberOwner
{
	P2pNumbers owned;
	uint32_t number; /* its own; never changes */
	uint32_t step;   /* it uses number, number + step, ...; 0 = not admitted */
} P2pNumberOwner;

typedef enum P2pHeirState
{
	P2P_HEIR_MEMBER,
	P2P_HEIR_GONE,     /* all of its transactions that count are applied here */
	P2P_HEIR_UNSETTLED /* evicted, but more of its transactions may still be applied */
} P2pHeirState;

bool p2p_numbers_is_empty(const P2pNumbers *set);
/* Return all numbers. The first member of a group owns them. */
P2pNumbers p2p_numbers_all(void);

/*
 * Register the set that a member got when it was admitted. It decides which number the member uses.
 * Call this for all members before p2p_numbers_move().
 */
void p2p_numbers_admit(P2pNumberOwner *member, const P2pNumbers *set);
/*
 * Register a transfer. from is NULL for the first member's set. The order of transfers does not
 * matter, but each must be registered once.
 */
void p2p_numbers_move(P2pNumberOwner *from, P2pNumberOwner *to, const P2pNumbers *set);

/*
 * Choose what a sponsor gives to the member that it admits. If the sponsor has no free number, it
 * gives half of the numbers that it uses, and its step doubles. Returns false if the sponsor owns
 * only one number.
 */
bool p2p_numbers_share(const P2pNumberOwner *sponsor, P2pNumbers *set);

/*
 * Decide whether a member should give free numbers to a member that has none. If so, set *to and
 * *set, and return true. is_member: by index, whether that node is a current member.
 */
bool p2p_numbers_balance(const P2pNumberOwner *owners, const bool *is_member, uint32_t n,
						 uint32_t self, uint32_t *to, P2pNumbers *set);

/*
 * Return the member that takes over what a former member owns, or P2P_NO_HEIR if that is not
 * certain yet. heirs: by index, the heir that each former member has named, or the member that has
 * evicted it. If several members have evicted it, the lowest node id counts.
 */
uint32_t p2p_numbers_heir(const uint32_t *heirs, const P2pHeirState *states, uint32_t n,
						  uint32_t gone);

#endif /* P2P_NUMBERS_H */
