// Package budgettext reads and words the budgets of queue rules, in the same way for every interface.
package budgettext
