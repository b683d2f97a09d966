/*
 * local_objects.h
 *	  Records the objects that a user has created on this node only.
 */
#ifndef RP_SCHEMA_LOCAL_OBJECTS_H
#define RP_SCHEMA_LOCAL_OBJECTS_H

#include "postgres.h"

#include "access/xact.h"
#include "catalog/objectaccess.h"

/* Object access hook: note an object that a client creates with replp2p.replicate_ddl off. */
void rp_local_objects_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id,
							 void *arg);
/* Store these objects before a commit, and forget them at the end of the transaction. */
void rp_local_objects_xact_event(XactEvent event);
/* Record all present objects, in a database that is about to join. */
void rp_local_objects_add_all(void);

#endif /* RP_SCHEMA_LOCAL_OBJECTS_H */
