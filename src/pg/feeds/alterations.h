/*
 * alterations.h
 *	  Lets the definitions of feeds follow a schema change, or refuses it.
 */
#ifndef RP_FEEDS_ALTERATIONS_H
#define RP_FEEDS_ALTERATIONS_H

#include "postgres.h"

#include "catalog/objectaccess.h"

#include "support/utility_call.h"

/* Step for ALTER TABLE and ALTER TYPE: refuse a change of what a filter means. */
void rp_feed_filters_utility(RpUtilityCall *call);
/* Step for RENAME and SET SCHEMA: note the new name of a table. */
void rp_feed_names_utility(RpUtilityCall *call);
/* Object access hook: refuse to drop a column of a filter, and notice other changes of columns. */
void rp_feed_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg);

#endif /* RP_FEEDS_ALTERATIONS_H */
