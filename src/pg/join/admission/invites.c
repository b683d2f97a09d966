/*
 * invites.c
 *	  Creates invites: for create_invite(), and for a member that has lost its state.
 */
#include "postgres.h"

#include "catalog/pg_type_d.h"

#include "p2p_crypto.h"

#include "join/admission/invites.h"
#include "query/catalog.h"
#include "support/random.h"

/* Limit of rows in replp2p.invites, including used and expired invites. */
#define INVITES_MAX 1000

void
rp_invite_insert(const uint8 hash[P2P_HASH_SIZE], TimestampTz expires_at, const uint8 *asked_by)
{
	RpArg asker = asked_by != NULL ? rp_arg_bytes(asked_by, P2P_PUBLIC_KEY_SIZE)
								   : (RpArg) {BYTEAOID, 0, true};
	RpArg args[] = {rp_arg_bytes(hash, P2P_HASH_SIZE), rp_arg_time(expires_at), asker};
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	rp_catalog_run(
		"DELETE FROM replp2p.invites"
		" WHERE coalesce(used_at, expires_at) < pg_catalog.clock_timestamp() - interval '30 days'",
		SPI_OK_DELETE, NULL, 0);
	rp_catalog_run("SELECT count(*) FROM replp2p.invites WHERE asked_by IS NOT DISTINCT FROM $1",
				   SPI_OK_SELECT, &asker, 1);
	if (DatumGetInt64(rp_column(0, 1)) >= INVITES_MAX)
		ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				errmsg("cannot create more than %d invites", INVITES_MAX),
				errhint("Try again later. Invites are deleted 30 days after they were used or "
						"have expired."));
	rp_catalog_run("INSERT INTO replp2p.invites (secret_hash, expires_at, asked_by)"
				   " VALUES ($1, $2, $3)",
				   SPI_OK_INSERT, args, lengthof(args));
	rp_catalog_close(&catalog);
}

void
rp_invite_make(RpNode *node, TimestampTz expires_at, char text[P2P_INVITE_TEXT_SIZE])
{
	P2pInvite invite;
	uint8 hash[P2P_HASH_SIZE];

	memset(&invite, 0, sizeof(invite));
	LWLockAcquire(&node->lock, LW_SHARED);
	invite.group = node->group;
	invite.sponsor = node->members[RP_SELF].origin.id;
	strlcpy(invite.dsn, node->members[RP_SELF].dsn, sizeof(invite.dsn));
	LWLockRelease(&node->lock);
	rp_random(invite.secret, sizeof(invite.secret));
	p2p_hash(invite.secret, P2P_SECRET_SIZE, NULL, 0, hash);
	rp_invite_insert(hash, expires_at, NULL);
	if (p2p_invite_to_text(&invite, text, P2P_INVITE_TEXT_SIZE) != P2P_OK)
		elog(ERROR, "an invite does not fit");
	p2p_wipe(&invite, sizeof(invite));
}
