/*
 * view.c
 *	  The rows of the view replp2p.sequences. The warnings of health() come from that view, too.
 *
 * For example, on the first node of a group of two:
 *
 *	  the user's definition		divided	increment	collides	last_value	used_percent
 *	  serial					true	16			false		1073741825	50
 *	  MAXVALUE 100				false	1			true		81			80
 *	  MAXVALUE 100 CYCLE		false	1			false		10			9
 *
 * The first sequence is divided: this node generates 1, 17, 33, and no other node does. The other
 * two have few values, and fill no key. The view turns `collides`, and a used_percent of 80 or
 * more, into its column `warning`.
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/acl.h"

#include "query/catalog.h"
#include "sequences/created.h"
#include "sequences/divide.h"
#include "sequences/led_table.h"
#include "sequences/numbers.h"
#include "sequences/unusual.h"
#include "support/row_builder.h"

PG_FUNCTION_INFO_V1(rp_get_sequences);

/* May a user know the last value of a sequence? */
static bool
may_see(Oid relation, Oid user)
{
	return pg_class_aclcheck(relation, user, ACL_SELECT | ACL_USAGE | ACL_UPDATE) == ACLCHECK_OK ||
		   has_privs_of_role(user, ROLE_PG_MONITOR);
}

/* Return whether a sequence needs the warning that the members generate the same values. */
static bool
collides(Oid relation, const P2pSequence *sequence)
{
	/* with CYCLE, a sequence repeats its values on a single server, too */
	if (p2p_sequence_is_divided(sequence) || (sequence->cycle && !rp_sequence_fills_key(relation)))
		return false;
	/* this transaction has created the sequence, and divides it only at the commit */
	if (rp_created_find(relation) != NULL)
		return false;
	/* a whole sequence has the user's definition, but only the leader draws from it */
	return !rp_led_is_whole(relation);
}

/*
 * Return the definition whose limits say when this node runs out of values. A divided pool ends
 * with this node's range. In other divided sequences, one limit is shifted only to show that they
 * are divided, so the user's limits count. Dividing with step 1 restores these.
 */
static P2pSequence
usable_limits(const P2pSequence *sequence)
{
	return p2p_sequence_is_range(sequence) ? *sequence : p2p_sequence_divide(sequence, 0, 1);
}

/* SQL: get_sequences(): the rows behind the view sequences. */
Datum
rp_get_sequences(PG_FUNCTION_ARGS)
{
	Oid caller = GetUserId();
	bool has_peers = rp_numbers_have_peers();
	RpCatalog catalog;
	RpRow row;
	const ListCell *cell;

	rp_row_begin(&row, fcinfo);
	rp_catalog_open(&catalog);
	foreach(cell, rp_sequences_find(NIL))
	{
		Oid relation = lfirst_oid(cell);
		P2pSequence sequence;
		P2pSequence limits;
		int64 last = 0;
		bool called = false;

		if (!rp_sequence_read(relation, &sequence) || !may_see(relation, caller))
			continue;
		/* health() must not wait for a migration, and an admission must not wait for this lock */
		if (ConditionalLockRelationOid(relation, RP_SEQUENCE_READ_LOCK))
		{
			if (rp_sequence_read(relation, &sequence)) /* it may have been dropped just now */
				rp_sequence_state(relation, &last, &called);
			UnlockRelationOid(relation, RP_SEQUENCE_READ_LOCK);
		}
		limits = usable_limits(&sequence);
		rp_row_oid(&row, relation);

		/*
		 * The column `divided`. p2p_sequence_is_divided() looks only at the definition, and a
		 * user's definition can look divided. The function below also excludes whole sequences.
		 */
		rp_row_bool(&row, rp_sequence_is_divided(relation));
		rp_row_int64(&row, sequence.increment);
		rp_row_bool(&row, has_peers && collides(relation, &sequence));
		rp_row_datum(&row, Int64GetDatum(last), !called);
		rp_row_int32(&row, called ? rp_sequence_used_percent(&limits, last) : 0);
		rp_row_end(&row);
	}
	rp_catalog_close(&catalog);
	return (Datum) 0;
}
