package delivery

// These give the tests of running nodes access to the service's memory of past messages.

const (
	QuickAnswerTime = quickAnswer
	AnswerLifetime  = answerTime
)

func (d *Service) AnswerBytes() int { return d.history.answerBytes }

func (d *Service) KeepAnswer(answer []byte) {
	d.history.add(messageNumber{}, outcomeAnswered, answer)
}

func (d *Service) ForgetOldestRequest() { d.history.drop(&d.history.byOutcome[outcomeWaits]) }
