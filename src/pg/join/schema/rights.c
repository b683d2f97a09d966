/*
 * rights.c
 *	  Gives the objects that pg_dump does not create the owners and privileges of the sponsor.
 *
 * Both nodes list these objects by replp2p._undumped_rights(). An object is changed only if both
 * lists have it with the same name and origin. No name of the sponsor is looked up: the owner of an
 * extension's object can choose it, for example that of a C function in a later version.
 *
 * The initial privileges of these objects are copied, too. pg_dump shows privileges relative to
 * these, and same_schema.c compares them in that way.
 *
 * Called by schema.c and copy.c.
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "miscadmin.h"
#include "query/acl.h"

#include "join/schema/rights.h"
#include "query/catalog.h"
#include "transfer/list_columns.h"

/* An object of the sponsor that is different here. */
typedef struct Pair
{
	int row;            /* in the sponsor's list */
	ObjectAddress here; /* invalid if this node lacks it */
	bool is_unknown;    /* an ordinary role owns this object, and it may be another one here */
	bool has_other_owner;
	bool has_other_acl;
} Pair;

/* Return the objects that differ, as Pair *. Parts come last. */
static List *
pairs_find(const RpJoinRows *rights)
{
	MemoryContext caller = CurrentMemoryContext;
	RpArg args[RP_LIST_RIGHTS_INITIAL + 1];
	List *pairs = NIL;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	for (size_t i = 0; i < lengthof(args); i++)
		args[i] = rp_join_column(rights, (int) i);
	n = rp_catalog_run("SELECT * FROM replp2p._different_rights($1, $2, $3, $4, $5, $6, $7)",
					   SPI_OK_SELECT, args, lengthof(args));
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; i < n; i++)
	{
		Pair *pair = palloc_object(Pair);

		pair->row = DatumGetInt32(rp_column(i, 1));
		ObjectAddressSubSet(pair->here, DatumGetObjectId(rp_column(i, 2)),
							DatumGetObjectId(rp_column(i, 3)), DatumGetInt32(rp_column(i, 4)));
		pair->is_unknown = DatumGetBool(rp_column(i, 5));
		pair->has_other_owner = DatumGetBool(rp_column(i, 6));
		pair->has_other_acl = DatumGetBool(rp_column(i, 7));
		pairs = lappend(pairs, pair);
	}
	rp_catalog_close(&catalog);
	return pairs;
}

static void
member_refuse(const RpJoinRows *rights, int row)
{
	ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			errmsg("cannot give %s to role \"%s\"",
				   rp_join_text(rights, row, RP_LIST_RIGHTS_OBJECT),
				   rp_join_text(rights, row, RP_LIST_RIGHTS_OWNER)),
			errdetail("Only at the sponsor, it belongs to version %s of %s.",
					  rp_join_text(rights, row, RP_LIST_RIGHTS_VERSION),
					  rp_join_text(rights, row, RP_LIST_RIGHTS_ORIGIN)),
			errhint(
				"Use the same version on both servers. If the object was added or renamed at the "
				"sponsor, undo that. Then call replp2p.wait_for_ready()."));
}

/* Return the role that is to own an object here. That of a superuser stays with a superuser. */
static Oid
owner_here(const RpJoinRows *rights, int row)
{
	bool is_superuser = strcmp(rp_join_text(rights, row, RP_LIST_RIGHTS_IS_SUPERUSER), "true") == 0;
	Oid role = get_role_oid(rp_join_text(rights, row, RP_LIST_RIGHTS_OWNER), is_superuser);

	if (!is_superuser && superuser_arg(role))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("role \"%s\" is a superuser here, but not at the sponsor",
					   GetUserNameFromId(role, false)),
				errhint("Give it the same attributes on both servers, or rename it here. Then call "
						"replp2p.wait_for_ready()."));
	return is_superuser && !superuser_arg(role) ? BOOTSTRAP_SUPERUSERID : role;
}

void
rp_join_rights_take(const RpJoinRows *rights)
{
	const List *pairs = pairs_find(rights);
	bool has_new_owners = false;
	const ListCell *cell;

	foreach(cell, pairs)
	{
		const Pair *pair = lfirst(cell);

		if (pair->is_unknown)
			member_refuse(rights, pair->row);
	}
	foreach(cell, pairs)
	{
		const Pair *pair = lfirst(cell);

		if (pair->has_other_owner)
			rp_object_owner_set(&pair->here, owner_here(rights, pair->row));
		has_new_owners |= pair->has_other_owner;
	}
	/* a new owner changes the ACL */
	foreach(cell, has_new_owners ? pairs_find(rights) : pairs)
	{
		const Pair *pair = lfirst(cell);
		const ObjectAddress *object = &pair->here;

		if (!pair->has_other_acl)
			continue;
		rp_acl_store(object,
					 rp_acl_read(rp_join_text(rights, pair->row, RP_LIST_RIGHTS_ACL), object));
		rp_initial_acl_store(object,
							 rp_acl_read(rp_join_text(rights, pair->row, RP_LIST_RIGHTS_INITIAL),
										 object));
	}
}
