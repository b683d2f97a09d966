/*
 * view.c
 *	  The rows of the view replp2p.sequences. The warnings of health() come from that view, too.
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "utils/acl.h"

#include "query/catalog.h"
#include "sequences/created.h"
#include "sequences/divide.h"
#include "sequences/led_table.h"
#include "sequences/numbers.h"
#include "support/row_builder.h"

PG_FUNCTION_INFO_V1(rp_get_sequences);

/* May a user know the last value of a sequence? */
static bool
may_see(Oid relation, Oid user)
{
	return pg_class_aclcheck(relation, user, ACL_SELECT | ACL_USAGE | ACL_UPDATE) == ACLCHECK_OK ||
		   has_privs_of_role(user, ROLE_PG_MONITOR);
}

/* SQL: get_sequences(): the rows behind the view sequences. */
Datum
rp_get_sequences(PG_FUNCTION_ARGS)
{
	Oid caller = GetUserId();
	bool has_peers = rp_numbers_have_peers();
	RpCatalog catalog;
	RpRow row;
	uint64 n;

	rp_row_begin(&row, fcinfo);
	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT c.oid FROM pg_catalog.pg_class c"
					   " WHERE c.relkind = 'S' AND c.relpersistence = 'p' AND c.oid >= 16384"
					   " AND c.relnamespace <> 'replp2p'::pg_catalog.regnamespace ORDER BY c.oid",
					   SPI_OK_SELECT, NULL, 0);
	for (uint64 i = 0; i < n; i++)
	{
		Oid relation = DatumGetObjectId(rp_column(i, 1));
		P2pSequence sequence;
		P2pSequence user;
		int64 last;
		bool called;

		if (!rp_sequence_read(relation, &sequence) || !may_see(relation, caller))
			continue;
		/* unlike pg_sequence_last_value(), this keeps no lock for which an admission would wait */
		rp_sequence_state(relation, &last, &called);
		user = p2p_sequence_is_range(&sequence) ? sequence : p2p_sequence_divide(&sequence, 0, 1);
		rp_row_oid(&row, relation);
		rp_row_bool(&row, rp_sequence_is_divided(relation));
		rp_row_int64(&row, sequence.increment);
		rp_row_bool(&row, has_peers && !p2p_sequence_is_divided(&sequence) && !sequence.cycle &&
							  rp_created_find(relation) == NULL && !rp_led_is_whole(relation));
		rp_row_datum(&row, Int64GetDatum(last), !called);
		rp_row_int32(&row, called ? rp_sequence_used_percent(&user, last) : 0);
		rp_row_end(&row);
	}
	rp_catalog_close(&catalog);
	return (Datum) 0;
}
