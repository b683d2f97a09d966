/*
 * membership_row.c
 *	  Reads and writes a row of replp2p.membership, and the bytes that its author signs.
 *
 * The author signs each row, with the tag "replp2p membership 1". The signature covers
 *
 *	  16  group id
 *	   1  change
 *	  20  subject: node id, epoch
 *	  20  author: node id, epoch
 *	   8  serial
 *	   v  text name, text dsn
 *	  32  public key of the subject
 *	   8  made_at
 *	   8  frozen_seq (freeze, done and release only)
 *	 128  sequence numbers (admit, give and take only)
 *	   v  text role (role, and an eviction that the subject has asked for)
 *	  32  hash of an invite (such an eviction only)
 *
 * So a row is valid only in its own group, whichever node has relayed or restored it.
 */
#include "postgres.h"

#include "executor/spi.h"
#include "utils/builtins.h"

#include "membership/membership_row.h"
#include "query/catalog.h"
#include "query/published.h"

/* Columns of replp2p.membership, in their order in the table. */
enum
{
	COLUMN_AUTHOR_ID = 1,
	COLUMN_AUTHOR_EPOCH,
	COLUMN_SERIAL,
	COLUMN_CHANGE,
	COLUMN_SUBJECT_ID,
	COLUMN_SUBJECT_EPOCH,
	COLUMN_NAME,
	COLUMN_DSN,
	COLUMN_PUBLIC_KEY,
	COLUMN_MADE_AT,
	COLUMN_FROZEN_SEQ,
	COLUMN_SIGNATURE,
	COLUMN_NUMBERS,
	COLUMN_ROLE,
	COLUMN_INVITE_HASH
};

static bool
has_invite(const RpMembershipRow *row)
{
	return row->change == RP_MEMBERSHIP_EVICT && row->role[0] != '\0';
}

/* Return whether a row of this kind transfers sequence numbers (sequences/numbers.h). */
static bool
moves_numbers(RpMembershipChange change)
{
	return change == RP_MEMBERSHIP_ADMIT || change == RP_MEMBERSHIP_GIVE ||
		   change == RP_MEMBERSHIP_TAKE;
}

size_t
rp_membership_message(const P2pId *group, const RpMembershipRow *row,
					  uint8 message[RP_MEMBERSHIP_MESSAGE_SIZE])
{
	P2pWriter w;

	p2p_writer_init(&w, message, RP_MEMBERSHIP_MESSAGE_SIZE);
	p2p_put_membership_start(&w, group, (uint8) row->change, &row->subject);
	p2p_put_origin(&w, &row->author);
	p2p_put_i64(&w, row->serial);
	p2p_put_text_field(&w, row->name, sizeof(row->name));
	p2p_put_text_field(&w, row->dsn, sizeof(row->dsn));
	p2p_put_bytes(&w, row->public_key, P2P_PUBLIC_KEY_SIZE);
	p2p_put_i64(&w, row->made_at);
	if (row->change == RP_MEMBERSHIP_FREEZE || row->change == RP_MEMBERSHIP_DONE ||
		row->change == RP_MEMBERSHIP_RELEASE)
		p2p_put_i64(&w, row->frozen_seq);
	if (moves_numbers(row->change))
		p2p_put_bytes(&w, row->numbers.bytes, P2P_NUMBERS_SIZE);
	if (row->role[0] != '\0')
		p2p_put_text_field(&w, row->role, sizeof(row->role));
	if (has_invite(row))
		p2p_put_bytes(&w, row->invite_hash, P2P_HASH_SIZE);
	if (w.overflow)
		elog(ERROR, "name or dsn of a membership row does not end");
	return w.length;
}

void
rp_membership_refuse(const RpMembershipRow *row, const char *why)
{
	char id[P2P_ID_TEXT_SIZE];

	p2p_id_to_text(&row->subject.id, id);
	ereport(ERROR, errcode(RP_REFUSED_CHANGE), errmsg("refused a membership change of node %s", id),
			errdetail_internal("%s", why),
			errhint("Check whether the tables of replp2p were changed by hand on a member."));
}

void
rp_membership_insert(const RpMembershipRow *row)
{
	RpArg args[] = {
		rp_arg_bytes(&row->author.id, P2P_ID_SIZE),
		rp_arg_int4((int32) row->author.epoch),
		rp_arg_int8(row->serial),
		rp_arg_char((char) row->change),
		rp_arg_bytes(&row->subject.id, P2P_ID_SIZE),
		rp_arg_int4((int32) row->subject.epoch),
		rp_arg_name(row->name),
		rp_arg_text(row->dsn),
		rp_arg_bytes(row->public_key, P2P_PUBLIC_KEY_SIZE),
		rp_arg_time(row->made_at),
		rp_arg_int8(row->frozen_seq),
		rp_arg_bytes(row->signature, P2P_SIGNATURE_SIZE),
		rp_arg_bytes(row->numbers.bytes, moves_numbers(row->change) ? P2P_NUMBERS_SIZE : 0),
		rp_arg_text(row->role),
		rp_arg_bytes(row->invite_hash, has_invite(row) ? P2P_HASH_SIZE : 0),
	};

	rp_catalog_run("INSERT INTO replp2p.membership (author_id, author_epoch, serial, change,"
				   " subject_id, subject_epoch, node_name, dsn, public_key, made_at,"
				   " frozen_seq, signature, numbers, role, invite_hash)"
				   " VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15)",
				   SPI_OK_INSERT, args, lengthof(args));
}

/* Read the column role; ERROR if this release does not know the role. */
static void
role_read(TupleTableSlot *slot, RpMembershipRow *row)
{
	char *role = TextDatumGetCString(rp_published_column(slot, COLUMN_ROLE));
	RpRole known;

	if (!rp_role_of_name(role, &known))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED), errmsg("unknown role of a node"),
				errhint("Update replp2p on this node. The change is then applied automatically."));
	strlcpy(row->role, role, sizeof(row->role));
	pfree(role);
}

void
rp_membership_row_read(struct TupleTableSlot *slot, RpMembershipRow *row)
{
	char *dsn;

	if (slot->tts_tupleDescriptor->natts < COLUMN_INVITE_HASH)
		ereport(ERROR, errcode(ERRCODE_DATATYPE_MISMATCH),
				errmsg("table replp2p.membership has unexpected columns"),
				errhint("Only the extension may change its tables. Undo the change."));
	memset(row, 0, sizeof(*row));
	rp_published_bytes(slot, COLUMN_AUTHOR_ID, &row->author.id, P2P_ID_SIZE);
	row->author.epoch = (uint32) DatumGetInt32(rp_published_column(slot, COLUMN_AUTHOR_EPOCH));
	row->serial = DatumGetInt64(rp_published_column(slot, COLUMN_SERIAL));
	row->change = (RpMembershipChange) DatumGetChar(rp_published_column(slot, COLUMN_CHANGE));
	rp_published_bytes(slot, COLUMN_SUBJECT_ID, &row->subject.id, P2P_ID_SIZE);
	row->subject.epoch = (uint32) DatumGetInt32(rp_published_column(slot, COLUMN_SUBJECT_EPOCH));
	strlcpy(row->name, NameStr(*DatumGetName(rp_published_column(slot, COLUMN_NAME))),
			sizeof(row->name));
	dsn = TextDatumGetCString(rp_published_column(slot, COLUMN_DSN));
	if (strlcpy(row->dsn, dsn, sizeof(row->dsn)) >= sizeof(row->dsn))
		rp_membership_refuse(row, "Its dsn is too long.");
	pfree(dsn);
	rp_published_bytes(slot, COLUMN_PUBLIC_KEY, row->public_key, P2P_PUBLIC_KEY_SIZE);
	row->made_at = DatumGetTimestampTz(rp_published_column(slot, COLUMN_MADE_AT));
	row->frozen_seq = DatumGetInt64(rp_published_column(slot, COLUMN_FROZEN_SEQ));
	rp_published_bytes(slot, COLUMN_SIGNATURE, row->signature, P2P_SIGNATURE_SIZE);
	if (moves_numbers(row->change))
		rp_published_bytes(slot, COLUMN_NUMBERS, row->numbers.bytes, P2P_NUMBERS_SIZE);
	if (row->change == RP_MEMBERSHIP_ROLE)
		role_read(slot, row);
	else if (row->change == RP_MEMBERSHIP_EVICT)
		rp_published_text(slot, COLUMN_ROLE, row->role, sizeof(row->role));
	if (has_invite(row))
		rp_published_bytes(slot, COLUMN_INVITE_HASH, row->invite_hash, P2P_HASH_SIZE);
}
