/*
 * state_tables.h
 *	  Creates and migrates the tables that have the state of feeds.
 */
#ifndef RP_FEEDS_STATE_TABLES_H
#define RP_FEEDS_STATE_TABLES_H

#include "postgres.h"

/* Create the tables, as a schema change. ERROR if their schema exists. */
void rp_feed_state_create(void);
/* Add what the tables of an earlier release lack, likewise. The caller has the schema lock. */
void rp_feed_state_migrate(void);
/* Drop the tables. ERROR if their schema has other objects. */
void rp_feed_state_drop(void);
/* ERROR unless the tables exist, and belong to a superuser. */
void rp_feed_state_owners_check(void);

#endif /* RP_FEEDS_STATE_TABLES_H */
