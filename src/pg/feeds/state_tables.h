/*
 * state_tables.h
 *	  Creates and migrates the tables that have the state of feeds.
 */
#ifndef RP_FEEDS_STATE_TABLES_H
#define RP_FEEDS_STATE_TABLES_H

#include "postgres.h"

#include "node/shmem.h"

/* Create the tables, as a schema change. ERROR if their schema exists. */
void rp_feed_state_create(RpNode *node);
/* Add what the tables of an earlier release lack, likewise. The caller has the schema lock. */
void rp_feed_state_migrate(RpNode *node);
/* Drop the tables. ERROR if their schema has other objects. */
void rp_feed_state_drop(void);
/* ERROR unless a table exists, and belongs to a superuser. */
void rp_feed_state_owner_check(const char *name);
/* The same for all tables, except for those that wait for the update of a member. */
void rp_feed_state_owners_check(void);

#endif /* RP_FEEDS_STATE_TABLES_H */
