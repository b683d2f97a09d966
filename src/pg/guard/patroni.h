/*
 * patroni.h
 *	  Keeps Patroni from dropping the replication slot of a node.
 */
#ifndef RP_GUARD_PATRONI_H
#define RP_GUARD_PATRONI_H

#include "postgres.h"

#include "catalog/objectaccess.h"

/* Raise an ERROR if Patroni is about to drop such a slot. Called from the object access hook. */
void rp_patroni_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg);

#endif /* RP_GUARD_PATRONI_H */
