/*
 * function_settings.h
 *	  Decides what becomes of the settings that a function of a user changes.
 */
#ifndef RP_SUPPORT_FUNCTION_SETTINGS_H
#define RP_SUPPORT_FUNCTION_SETTINGS_H

#include "postgres.h"

#include "fmgr.h"

#include "support/owner.h"

typedef enum RpSettingsRule
{
	RP_SETTINGS_KEEP,
	RP_SETTINGS_UNDO,
	RP_SETTINGS_REFUSE
} RpSettingsRule;

/* Choose the rule for a call of a function of `owner`. Call this before rp_function_begin(). */
RpSettingsRule rp_function_settings_rule(FunctionCallInfo fcinfo, Oid owner, bool is_definer);
/* Like rp_function_end(), but follow a rule. ERROR if it refuses what the function has set. */
void rp_function_settings_end(RpSettingsRule rule, Oid function, const RpOwner *before);

#endif /* RP_SUPPORT_FUNCTION_SETTINGS_H */
