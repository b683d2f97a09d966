/*
 * p2p_share.c
 *	  Flow control: how the roles of an origin share its limit.
 *
 * The size of a transaction is not known before its first write. So a commit is charged to the
 * account of its role, and a later transaction of that role waits until the earlier charges are
 * paid. A transaction that rolls back costs nothing, and a new connection does not avoid the debt.
 *
 * The limit pays all accounts with a debt in equal parts (max-min fairness). So a role cannot take
 * the share of another one, however many sessions or rows it has, and a role that writes little
 * does not wait at all.
 *
 * Called by pg/guard/delay.c and pg/gossip/flow.c.
 */
#include "p2p_share.h"

#define SECOND_US 1e6
/* A debt that the limit pays in this time causes no wait, because a process cannot sleep precisely.
 */
#define SLACK_US 20000
/* The limit may change, so a transaction asks again after this time. */
#define LONGEST_WAIT_US 50000

static bool
has_debt(const P2pAccount *account)
{
	return account->paid < account->charged;
}

/* Pay each account up to this amount. Subtract the sum from *budget, and return how many debts
 * remain. */
static int
pay_each(P2pShare *share, double amount, double *budget)
{
	int debtors = 0;

	for (int i = 0; i < P2P_SHARE_ACCOUNTS; i++)
	{
		P2pAccount *account = &share->accounts[i];
		double paid =
			account->paid + amount < account->charged ? account->paid + amount : account->charged;

		*budget -= paid - account->paid;
		account->paid = paid;
		debtors += has_debt(account);
	}
	return debtors;
}

/* Pay for the time since the last call. */
static void
pay(P2pShare *share, int64_t now_us)
{
	double seconds = (double) (now_us - share->paid_us) / SECOND_US;
	double budget = share->limit * seconds;
	int before = 0;
	int debtors;

	if (now_us <= share->paid_us)
		return;
	share->paid_us = now_us;
	debtors = pay_each(share, P2P_SHARE_LEAST_RATE * seconds, &budget);
	/* a round either uses up the budget, or ends a debt */
	while (debtors > 0 && debtors != before && budget > 0)
	{
		before = debtors;
		debtors = pay_each(share, budget / debtors, &budget);
	}
}

void
p2p_share_limit(P2pShare *share, double limit, int64_t now_us)
{
	pay(share, now_us);
	share->limit = limit;
	for (int i = 0; i < P2P_SHARE_ACCOUNTS && limit == 0; i++)
		share->accounts[i].paid = share->accounts[i].charged;
}

/* Return the account of a role, or else the first one without a debt, or else the last one. */
static int
account_find(const P2pShare *share, uint32_t role)
{
	int spare = P2P_SHARE_ACCOUNTS - 1;

	for (int i = P2P_SHARE_ACCOUNTS - 1; i >= 0; i--)
	{
		if (share->accounts[i].role == role)
			return i;
		if (!has_debt(&share->accounts[i]))
			spare = i;
	}
	return spare;
}

void
p2p_share_charge(P2pShare *share, uint32_t role, uint64_t work, int64_t now_us)
{
	P2pAccount *account;

	if (share->limit == 0)
		return;
	pay(share, now_us);
	account = &share->accounts[account_find(share, role)];
	account->role = role;
	account->charged += (double) work;
}

P2pTicket
p2p_share_ticket(const P2pShare *share, uint32_t role)
{
	int account = account_find(share, role);

	return (P2pTicket) {account, share->accounts[account].charged};
}

int64_t
p2p_share_wait_us(P2pShare *share, P2pTicket ticket, int64_t now_us)
{
	double rate = share->limit > P2P_SHARE_LEAST_RATE ? share->limit : P2P_SHARE_LEAST_RATE;
	double wait_us;

	pay(share, now_us);
	wait_us = (ticket.charged - share->accounts[ticket.account].paid) / rate * SECOND_US - SLACK_US;
	if (wait_us <= 0)
		return 0;
	return wait_us < LONGEST_WAIT_US ? (int64_t) wait_us : LONGEST_WAIT_US;
}
