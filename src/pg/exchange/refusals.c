/*
 * refusals.c
 *	  Logs refused messages, and limits how often.
 *
 * The callers count every refusal. This file logs at most one per minute for each key or address,
 * and at most RP_REFUSAL_ENTRIES per minute in total. So a stranger cannot fill the server's log.
 * All backends share the table of recently logged refusals (RpRefusals), because a stranger can
 * open a new connection for each message.
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "fmgr.h"
#include "utils/fmgrprotos.h"
#include "utils/timestamp.h"

#include "exchange/refusals.h"

#define REPEAT_US ((int64) 60 * 1000000)
#define ADDRESS_SIZE 128

static bool logging_is_due(RpNode *node, uint64 who);
static void refusal_log(const char *address, const char *what, const char *why);
static void client_address(char address[ADDRESS_SIZE]);

void
rp_key_refusal_log(RpNode *node, const uint8 key[P2P_PUBLIC_KEY_SIZE], const char *what,
				   const char *why)
{
	char address[ADDRESS_SIZE];

	if (!logging_is_due(node, hash_bytes_extended(key, P2P_PUBLIC_KEY_SIZE, 0)))
		return;
	client_address(address);
	refusal_log(address, what, why);
}

void
rp_client_refusal_log(RpNode *node, const char *what, const char *why)
{
	char address[ADDRESS_SIZE];

	client_address(address);
	if (logging_is_due(node, hash_bytes_extended((const unsigned char *) address,
												 (int) strlen(address), 1)))
		refusal_log(address, what, why);
}

/*
 * Return whether to log a refusal of this client now, and then note that it was logged. `who` is a
 * hash of its key or address.
 */
static bool
logging_is_due(RpNode *node, uint64 who)
{
	TimestampTz now = GetCurrentTimestamp();
	RpRefusal *place = &node->refusals->entries[0];
	bool due;

	LWLockAcquire(&node->refusals->lock, LW_EXCLUSIVE);
	for (int i = 0; i < RP_REFUSAL_ENTRIES; i++)
	{
		RpRefusal *slot = &node->refusals->entries[i];

		if (slot->who == who)
		{
			place = slot;
			break;
		}
		if (slot->logged_at < place->logged_at)
			place = slot;
	}
	/* A time in the future means that the clock was set back since. */
	due = place->logged_at > now || now - place->logged_at >= REPEAT_US;
	if (due)
	{
		place->who = who;
		place->logged_at = now;
	}
	LWLockRelease(&node->refusals->lock);
	return due;
}

static void
refusal_log(const char *address, const char *what, const char *why)
{
	ereport(WARNING, errmsg("refused a %s of a peer session from %s: %s", what, address, why),
			errdetail("For one minute, further refusals from there are counted but not logged."),
			errhint("See refused_strangers and refused_messages in replp2p.stat_server."));
}

/* Copy the client's address as text. */
static void
client_address(char address[ADDRESS_SIZE])
{
	LOCAL_FCINFO(fcinfo, 0);
	Datum value;

	InitFunctionCallInfoData(*fcinfo, NULL, 0, InvalidOid, NULL, NULL);
	value = inet_client_addr(fcinfo);
	if (fcinfo->isnull)
		strlcpy(address, "a local socket", ADDRESS_SIZE);
	else
		strlcpy(address, DatumGetCString(DirectFunctionCall1(inet_out, value)), ADDRESS_SIZE);
}
