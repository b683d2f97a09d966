/*
 * function_settings.c
 *	  Decides what becomes of the settings that a function of a user changes.
 *
 * If they last, the function can steer code to which we have lent more rights. If they are undone,
 * the caller can replace a value on which the function's owner relies, for example in a view. So:
 *
 *	  keep		 if we have lent the caller nothing. It is an ordinary role in a command, a
 *				 SECURITY DEFINER function, or a function that runs as RP_PUBLIC_ONLY
 *	  undo		 if the caller has the rights of the function's owner anyway, or we fire a trigger
 *	  refuse	 otherwise, if applications use the setting as a variable. Others are undone
 *
 * Called by function_owner.c.
 */
#include "postgres.h"

#include "commands/trigger.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/guc_tables.h"
#include "utils/regproc.h"

#include "support/compat.h"
#include "support/function_settings.h"

/* Return whether a command calls functions as on its origin, and undoes their settings later. */
static bool
is_as_on_origin(void)
{
	return rp_owner_lender() == RP_LENT_BY_COMMAND && InSecurityRestrictedOperation() &&
		   !OidIsValid(rp_functions_lowered_to());
}

RpSettingsRule
rp_function_settings_rule(FunctionCallInfo fcinfo, Oid owner, bool is_definer)
{
	Oid enclosing = rp_enclosing_user();
	Oid caller = is_definer ? enclosing : GetUserId();

	if (rp_is_inside_definer() || (caller == RP_PUBLIC_ONLY && rp_function_is_running()) ||
		(is_as_on_origin() && !superuser_arg(enclosing) && !superuser_arg(caller)))
		return RP_SETTINGS_KEEP;
	if (has_privs_of_role(caller, owner) ||
		(CALLED_AS_TRIGGER(fcinfo) && !rp_function_is_running()))
		return RP_SETTINGS_UNDO;
	return RP_SETTINGS_REFUSE;
}

/* Custom settings are those that users invent, and those of extensions. */
static bool
is_variable(const struct config_generic *setting)
{
	return setting->group == CUSTOM_OPTIONS || strcmp(setting->name, "application_name") == 0;
}

static const char *
value_of(const char *name)
{
	const char *value = GetConfigOption(name, true, false);

	return value != NULL ? value : "";
}

/* Like rp_function_end(), but ERROR if that changes the value of a variable. */
static void
end_unchanged(Oid function, const RpOwner *before)
{
	int level = rp_function_settings_level();
	int n;
	struct config_generic **all = rp_settings_list(&n);
	List *names = NIL;
	List *values = NIL;
	ListCell *name;
	ListCell *value;

	for (int i = 0; i < n; i++)
	{
		if (all[i]->stack == NULL || all[i]->stack->nest_level < level || !is_variable(all[i]))
			continue;
		names = lappend(names, unconstify(char *, all[i]->name));
		values = lappend(values, pstrdup(value_of(all[i]->name)));
	}
	rp_function_end(before);
	forboth(name, names, value, values)
	{
		if (strcmp(value_of(lfirst(name)), lfirst(value)) != 0)
			ereport(
				ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("function %s cannot change setting \"%s\" for code of another role here",
					   format_procedure(function), (char *) lfirst(name)),
				errhint(
					"Let the function restore the setting, or give it and its caller one owner."));
	}
}

void
rp_function_settings_end(RpSettingsRule rule, Oid function, const RpOwner *before)
{
	if (!before->changed || rule == RP_SETTINGS_UNDO)
		rp_function_end(before);
	else if (rule == RP_SETTINGS_KEEP)
		rp_function_end_keeping(before);
	else
		end_unchanged(function, before);
}
