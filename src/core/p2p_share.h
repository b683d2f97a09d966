/*
 * p2p_share.h
 *	  Flow control: how the roles of an origin share its limit. Units are those of p2p_flow.h.
 */
#ifndef P2P_SHARE_H
#define P2P_SHARE_H

#include "p2p_types.h"

/* If more roles have a debt at the same time, the further ones share the last account. */
#define P2P_SHARE_ACCOUNTS 64
/* Each role may write at this rate, however low the limit is. */
#define P2P_SHARE_LEAST_RATE 200.0

/* The work that one role has committed, and how much of it the limit has allowed so far. Both only
 * grow. */
typedef struct P2pAccount
{
	uint32_t role;
	double charged;
	double paid;
} P2pAccount;

/* Initialize this with zeros. The caller protects it from concurrent use. */
typedef struct P2pShare
{
	double limit;    /* 0 = none */
	int64_t paid_us; /* the accounts are paid up to this time */
	P2pAccount accounts[P2P_SHARE_ACCOUNTS];
} P2pShare;

/* The place of a transaction in the queue of its role. */
typedef struct P2pTicket
{
	int account;
	double charged;
} P2pTicket;

/* Set the limit for all roles together. 0 means none, and cancels all debts. */
void p2p_share_limit(P2pShare *share, double limit, int64_t now_us);

/* Charge the work of a transaction that commits. */
void p2p_share_charge(P2pShare *share, uint32_t role, uint64_t work, int64_t now_us);

/* Return the ticket of a transaction that is about to write. */
P2pTicket p2p_share_ticket(const P2pShare *share, uint32_t role);

/* Return 0 if the transaction may write now. Otherwise return after how long it should ask again.
 */
int64_t p2p_share_wait_us(P2pShare *share, P2pTicket ticket, int64_t now_us);

#endif /* P2P_SHARE_H */
