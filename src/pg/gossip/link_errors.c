/*
 * link_errors.c
 *	  Errors of the links to other members: for the views, and in the server's log.
 *
 * A hostile member can cause as many errors as it likes, each with another text. All are counted.
 * But only new texts are logged, and only MAX_LOGGED of them in LOG_PERIOD_US for each member.
 */
#include "postgres.h"

#include "utils/timestamp.h"

#include "gossip/link_errors.h"
#include "node/progress/contacts.h"
#include "support/monotonic.h"

/* After this time, a repeated error of a link is logged again. */
#define LOG_PERIOD_US ((int64) 600 * 1000000)
#define MAX_LOGGED 20

/* Return whether one more error of a link may be logged now, and count it. */
static bool
may_log(int slot, bool news)
{
	static struct
	{
		int64 since_us; /* monotonic; 0 = nothing logged yet */
		int n;
	} logged[RP_MAX_MEMBERS];
	int64 now = rp_monotonic_us();

	if (logged[slot].since_us == 0 || now >= logged[slot].since_us + LOG_PERIOD_US)
	{
		logged[slot].since_us = now;
		logged[slot].n = 0;
	}
	else if (!news || logged[slot].n >= MAX_LOGGED)
		return false;
	logged[slot].n++;
	return true;
}

/* Note an error of the link to a member. */
void
rp_peer_error_record(RpNode *node, int slot, const char *text)
{
	RpMember *member = &node->members[slot];
	RpContact *contact = &node->contacts->members[slot];
	char name[NAMEDATALEN];
	bool news;

	LWLockAcquire(&node->lock, LW_SHARED);
	strlcpy(name, member->name, sizeof(name));
	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	news = strncmp(contact->link_error, text, sizeof(contact->link_error) - 1) != 0;
	contact->link_errors++;
	strlcpy(contact->link_error, text, sizeof(contact->link_error));
	contact->link_error_us = rp_monotonic_us();
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);

	if (may_log(slot, news))
		ereport(LOG, errmsg("link to replp2p node \"%s\": %s", name, text));
}

/* Note an error that an honest member does not cause. */
void
rp_peer_fault_record(RpNode *node, int slot, const char *text)
{
	RpContact *contact = &node->contacts->members[slot];
	TimestampTz now = GetCurrentTimestamp();

	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	strlcpy(contact->fault, text, sizeof(contact->fault));
	contact->fault_at = now;
	LWLockRelease(&node->contacts->lock);
	rp_peer_error_record(node, slot, text);
}
