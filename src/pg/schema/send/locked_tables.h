/*
 * locked_tables.h
 *	  Closes the tables from which a command locks writers out.
 */
#ifndef RP_SCHEMA_SEND_LOCKED_TABLES_H
#define RP_SCHEMA_SEND_LOCKED_TABLES_H

#include "postgres.h"

#include "schema/send/outgoing.h"

/*
 * Call this before a command that has the schema lock. is_alone: no other command can follow in its
 * transaction. Raises the ERROR of rp_backfill_check().
 */
void rp_locked_tables_close(const RpOutgoing *command, bool is_alone);

#endif /* RP_SCHEMA_SEND_LOCKED_TABLES_H */
