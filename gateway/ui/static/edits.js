// What a user has changed in a form, while the form is drawn again with other defaults.

/** @typedef {HTMLInputElement | HTMLTextAreaElement | HTMLOptionElement} Control */

/** The names of the properties with a control's state and with its default. @param {Control} control */
function propertiesOf(control) {
  if (control instanceof HTMLOptionElement) return ["selected", "defaultSelected"];
  return ["checkbox", "radio"].includes(control.type) ? ["checked", "defaultChecked"] : ["value", "defaultValue"];
}

/** @param {Element | null} form @returns {Control[]} */
const controlsOf = (form) => /** @type {Control[]} */ ([...(form?.querySelectorAll("input:not([type=file]), textarea, option") ?? [])]);

/**
 * Returns a function that gives every field its new default, except those that the user has changed by now. A browser would also
 * keep a text that was typed and undone, and so make it look like a change, and would drop the choice in a list.
 * @param {Element | null} form
 */
export function rememberEdits(form) {
  const edits = controlsOf(form).flatMap((control) => {
    const [state, initial] = propertiesOf(control);
    const value = Reflect.get(control, state);
    return value === Reflect.get(control, initial) ? [] : [{ control, state, value }];
  });
  return () => {
    for (const control of controlsOf(form)) {
      const [state, initial] = propertiesOf(control);
      Reflect.set(control, state, Reflect.get(control, initial));
    }
    for (const { control, state, value } of edits) Reflect.set(control, state, value);
  };
}
