/*
 * early_commands.h
 *	  Fails a transaction whose schema change is neither sent nor copied.
 */
#ifndef RP_SCHEMA_SEND_EARLY_COMMANDS_H
#define RP_SCHEMA_SEND_EARLY_COMMANDS_H

#include "postgres.h"

#include "access/xact.h"

/* Note that this transaction has run a schema change that began before the node was active. */
void rp_early_command_note(void);
/* ERROR before the commit of such a transaction, if the node has peers by now. */
void rp_early_commands_xact_event(XactEvent event);
/* Wait for such commits, and let later ones wait. Call this in the transaction of an admission. */
void rp_early_commands_await(void);

#endif /* RP_SCHEMA_SEND_EARLY_COMMANDS_H */
