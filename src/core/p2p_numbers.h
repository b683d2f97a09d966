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

/*
 * The values of each sequence are divided into this many classes, called numbers. Each number has
 * one owner, so two members never generate the same value.
 */
#define P2P_NUMBERS 1024

/* The minimum of P2pNumberOwner.step. The first members of a group get this step. */
#define P2P_NUMBERS_LEAST_STEP 16
#define P2P_NUMBERS_SIZE (P2P_NUMBERS / 8) /* size of a P2pNumbers in bytes */
#define P2P_NO_HEIR UINT32_MAX             /* no heir is known; see p2p_numbers_heir() */
#define P2P_NO_DONOR UINT32_MAX            /* see p2p_numbers_donor() */

/*
 * A set of numbers (classes of sequence values), in the form that the membership log stores. Number
 * n is bit n % 8 of byte n / 8. ONLY APPEND.
 */
typedef struct P2pNumbers
{
	uint8_t bytes[P2P_NUMBERS_SIZE];
} P2pNumbers;

/*
 * The numbers (classes of sequence values) that a member or former member owns and uses, according
 * to the transfers registered so far. Numbers that it owns but does not use are called free.
 */
typedef struct P2pNumberOwner
{
	P2pNumbers owned;
	uint32_t number;     /* the first number that the member uses; never changes */
	uint32_t step;       /* it uses number, number + step, ...; 0 = not admitted */
	uint32_t first_step; /* the step at its admission */
} P2pNumberOwner;

/* What a node knows about a member or former member, besides its numbers. */
typedef struct P2pNumberPeer
{
	bool is_member;
	bool is_down;
	/*
	 * 1 + the index of the member that it has asked for numbers. 0 if it has never asked, or has
	 * admitted a node or given numbers away since.
	 */
	uint32_t asked;
} P2pNumberPeer;

/* All members and former members, as one node knows them. Both arrays have n entries. */
typedef struct P2pNumberGroup
{
	uint32_t n;
	const P2pNumberOwner *owners;
	const P2pNumberPeer *peers;
} P2pNumberGroup;

/* The status of a node, as input for p2p_numbers_heir(). */
typedef enum P2pHeirState
{
	P2P_HEIR_MEMBER,   /* a current member */
	P2P_HEIR_GONE,     /* a former member; all its transactions that count are applied here */
	P2P_HEIR_NOT_FINAL /* evicted, but more of its transactions may still be applied */
} P2pHeirState;

/* Return whether the set contains no number. */
bool p2p_numbers_is_empty(const P2pNumbers *set);

/* Return the set of all P2P_NUMBERS numbers. The first member of a group owns this set. */
P2pNumbers p2p_numbers_all(void);

/*
 * Set member->number and member->step from `set`, the numbers that the member got when it was
 * admitted. Call this for all members before p2p_numbers_move().
 */
void p2p_numbers_admit(P2pNumberOwner *member, const P2pNumbers *set);

/*
 * Record that the numbers in `set` have passed from one owner to another. from is NULL for the set
 * of the group's first member. Transfers can be recorded in any order, but each exactly once.
 */
void p2p_numbers_move(P2pNumberOwner *from, P2pNumberOwner *to, const P2pNumbers *set);

/*
 * Choose the numbers that a sponsor gives to the member that it admits, and store them in *set. If
 * the sponsor has no free number, it gives half of the numbers that it uses, and its step
 * doubles. Returns false if the sponsor owns only one number.
 */
bool p2p_numbers_share(const P2pNumberGroup *group, uint32_t sponsor, P2pNumbers *set);

/*
 * Return the node whose free numbers a sponsor should wait for before it admits a member, or
 * P2P_NO_DONOR. If that node is a member, the sponsor asks it, unless it has done so. If it is a
 * former member, its heir is about to take the numbers.
 */
uint32_t p2p_numbers_donor(const P2pNumberGroup *group, uint32_t sponsor);

/* Return whether `self` should answer a request of the member `to` now, and with which numbers. */
bool p2p_numbers_answer(const P2pNumberGroup *group, uint32_t self, uint32_t to, P2pNumbers *set);

/* Return whether a former member has ever used one of the numbers that `self` uses. */
bool p2p_numbers_were_used(const P2pNumberGroup *group, uint32_t self);

/*
 * Return the place of a number in the order in which the numbers n, n + step, ... are neighbours,
 * for each step. The function is its own inverse.
 */
uint32_t p2p_numbers_place(uint32_t number);

/*
 * Return the index of the member that takes over the numbers of the former member `gone`, or
 * P2P_NO_HEIR if that is not certain yet.
 *
 * heirs and states have n entries, one for each node. For a former member, heirs has the index of
 * the successor that it has named, or of the member that has evicted it. If several members have
 * evicted it, the one with the lowest node id counts.
 */
uint32_t p2p_numbers_heir(const uint32_t *heirs, const P2pHeirState *states, uint32_t n,
						  uint32_t gone);

#endif /* P2P_NUMBERS_H */
