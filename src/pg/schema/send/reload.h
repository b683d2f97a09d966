/*
 * reload.h
 *	  ALTER TABLE commands whose resulting rows are sent, because other nodes cannot compute them.
 */
#ifndef RP_SCHEMA_SEND_RELOAD_H
#define RP_SCHEMA_SEND_RELOAD_H

#include "postgres.h"

#include "schema/send/outgoing.h"

/* Before an ALTER TABLE that has the schema lock: drain the tables that it is expected to need. */
void rp_table_reload_prepare(const RpOutgoing *command);
/*
 * After any command: drain the tables that it does need, and set command->reloaded. Raises an ERROR
 * if this node lacks some of their rows, and as rp_tables_drain() does.
 */
void rp_table_reload_choose(RpOutgoing *command);

#endif /* RP_SCHEMA_SEND_RELOAD_H */
