/*
 * large_objects.c
 *	  Refuses to write large objects on a node.
 *
 * Large objects are stored in system tables, of which logical decoding shows nothing. And each
 * server assigns their OIDs independently. So on other nodes, the OID in a replicated row would
 * refer to no object, or to the object of another row.
 *
 * Clients can still read and remove the objects that a node has, to move their contents to tables.
 * preflight() names them.
 */
#include "postgres.h"

#include "catalog/objectaccess.h"
#include "catalog/pg_largeobject.h"
#include "catalog/pg_largeobject_metadata.h"
#include "utils/fmgroids.h"

#include "guard/large_objects.h"
#include "node/local_node.h"
#include "query/catalog.h"

/*
 * Return whether this creates a large object, or prepares a call that changes one. The server
 * reports no write to an object, but it reports each function, also those that libpq calls
 * directly.
 */
static bool
is_write(ObjectAccessType access, Oid class_id, Oid object_id)
{
	if (access == OAT_POST_CREATE)
		return class_id == LargeObjectRelationId || class_id == LargeObjectMetadataRelationId;
	return access == OAT_FUNCTION_EXECUTE &&
		   (object_id == F_LOWRITE || object_id == F_LO_PUT || object_id == F_LO_TRUNCATE ||
			object_id == F_LO_TRUNCATE64);
}

void
rp_large_objects_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	if (is_write(access, class_id, object_id) &&
		(rp_local_node_exists_or_rejoins() || rp_local_node_is_removed()))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot write large objects in a replicated database"),
				errdetail("Large objects are not replicated, and their OIDs can mean other objects "
						  "on other nodes."),
				errhint(RP_LARGE_OBJECTS_HINT));
}
